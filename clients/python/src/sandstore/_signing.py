"""AWS Signature Version 4."""

import hashlib
import hmac
import time
from dataclasses import dataclass, field

_ALGORITHM = "AWS4-HMAC-SHA256"


@dataclass(frozen=True)
class Credentials:
    access_key: str
    secret_key: str = field(repr=False)

    def sign(
        self, method: str, path: str, query: str, headers: dict[str, str], body_hash: str
    ) -> dict[str, str]:
        """Returns the headers to send. The path and the query must be in canonical form."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {**headers, "x-amz-date": now, "x-amz-content-sha256": body_hash}
        names = ";".join(sorted(headers))
        lines = [f"{name}:{value}" for name, value in sorted(headers.items())]
        canonical = "\n".join([method, path, query, *lines, "", names, body_hash])
        scope = f"{now[:8]}/us-east-1/s3/aws4_request"
        signed = "\n".join([_ALGORITHM, now, scope, hashlib.sha256(canonical.encode()).hexdigest()])
        digest = f"AWS4{self.secret_key}".encode()
        for text in [*scope.split("/"), signed]:
            digest = hmac.digest(digest, text.encode(), "sha256")
        headers["authorization"] = (
            f"{_ALGORITHM} Credential={self.access_key}/{scope}, "
            f"SignedHeaders={names}, Signature={digest.hex()}"
        )
        return headers
