"""Tar shards for tests, and views of a client's requests."""

import io
import json
import tarfile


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
