"""Tar shards for tests, and views of a client's requests."""

import io
import json
import tarfile

from sandstore import SandstoreError


def tar(members, format=tarfile.GNU_FORMAT, **options):
    """Packs pairs of a name and either data, or a type and a link target."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=format, encoding="utf-8", **options) as archive:
        for name, content in members:
            member = tarfile.TarInfo(name)
            if isinstance(content, bytes):
                member.size = len(content)
                archive.addfile(member, io.BytesIO(content))
            else:
                member.type, member.linkname = content
                archive.addfile(member)
    return buffer.getvalue()


def record_requests(client, monkeypatch):
    requests = []
    attempt = client._transport.attempt
    monkeypatch.setattr(
        client._transport, "attempt", lambda request: requests.append(request) or attempt(request)
    )
    return requests


def items_of(request):
    return json.loads(request.body)["in"]


def reject_as_release_0_3(client, monkeypatch):
    """Makes a client get that gateway's errors for what it does not know."""
    attempt = client._transport.attempt

    def old(request):
        if request.path.startswith(("/v1/ml/samples/", "/v1/ml/entries/")):
            raise SandstoreError("NotImplemented: use GET or POST /v1/ml/moss/BUCKET")
        if request.path.startswith("/v1/ml/moss/") and any("etag" in item for item in items_of(request)):
            raise SandstoreError("InvalidArgument: item 0: the field 'etag' is not supported: use [archpath]")
        return attempt(request)

    monkeypatch.setattr(client._transport, "attempt", old)
