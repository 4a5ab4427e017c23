"""DNS records and the rancher.io/local-path provisioner for the test cluster.

Usage: addons.py STATE_DIRECTORY

Twice a second, it writes the Services and Endpoints to dnsmasq's hosts file, gives each waiting claim a
hostPath volume, and deletes the released volumes with their directories.
"""

import contextlib
import http.client
import json
import os
import shutil
import signal
import ssl
import sys
import time
from pathlib import Path
from typing import Any

Json = dict[str, Any]

VOLUMES = Path("/opt/local-path-provisioner")
PROVISIONER = "rancher.io/local-path"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"


class Api:
    """A connection to the API server, as its admin."""

    def __init__(self, state: Path) -> None:
        context = ssl.create_default_context(cafile=state / "pki/ca.crt")
        context.load_cert_chain(state / "pki/admin.crt", state / "pki/admin.key")
        self.connection = http.client.HTTPSConnection("127.0.0.1", 6443, timeout=30, context=context)

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        payload = None if body is None else json.dumps(body)
        self.connection.request(method, path, payload, {"Content-Type": "application/json"})
        response = self.connection.getresponse()
        text = response.read()
        if response.status >= 400:
            raise RuntimeError(f"{method} {path}: {response.status} {text[:300]!r}")
        result: Json = json.loads(text)
        return result

    def items(self, path: str) -> list[Json]:
        return self.call("GET", path).get("items") or []


def dns_name(resource: Json) -> str:
    metadata = resource["metadata"]
    return f"{metadata['name']}.{metadata['namespace']}.svc.cluster.local"


def dns_records(api: Api) -> str:
    lines: set[str] = set()
    headless: set[str] = set()
    for service in api.items("/api/v1/services"):
        ip = service["spec"].get("clusterIP")
        if ip == "None":
            headless.add(dns_name(service))
        elif ip:
            lines.add(f"{ip} {dns_name(service)}")
    for endpoints in api.items("/api/v1/endpoints"):
        name = dns_name(endpoints)
        if name not in headless:
            continue
        for subset in endpoints.get("subsets") or []:
            for address in subset.get("addresses") or []:
                lines.add(f"{address['ip']} {name}")
                if address.get("hostname"):
                    lines.add(f"{address['ip']} {address['hostname']}.{name}")
    return "".join(line + "\n" for line in sorted(lines))


def publish(state: Path, records: str) -> None:
    draft = state / "dns-hosts.new"
    draft.write_text(records)
    draft.replace(state / "dns-hosts")
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        os.kill(int((state / "run/dnsmasq.pid").read_text()), signal.SIGHUP)


def volume_name(claim: Json) -> str:
    return f"pvc-{claim['metadata']['uid']}"


def provision(api: Api, claim: Json, storage_class: Json) -> None:
    metadata = claim["metadata"]
    node = metadata.get("annotations", {}).get("volume.kubernetes.io/selected-node")
    if storage_class.get("volumeBindingMode") == "WaitForFirstConsumer" and not node:
        return
    path = VOLUMES / f"{volume_name(claim)}_{metadata['namespace']}_{metadata['name']}"
    path.mkdir(parents=True, exist_ok=True)
    path.chmod(0o777)
    reference = {key: metadata[key] for key in ("name", "namespace", "uid")}
    spec: Json = {
        "capacity": {"storage": claim["spec"]["resources"]["requests"]["storage"]},
        "accessModes": claim["spec"]["accessModes"],
        "persistentVolumeReclaimPolicy": storage_class.get("reclaimPolicy", "Delete"),
        "storageClassName": storage_class["metadata"]["name"],
        "claimRef": {"apiVersion": "v1", "kind": "PersistentVolumeClaim", **reference},
        "hostPath": {"path": str(path), "type": "DirectoryOrCreate"},
    }
    if node:
        on_node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [{"matchExpressions": [on_node]}]}}
    volume: Json = {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": volume_name(claim), "annotations": {PROVISIONED_BY: PROVISIONER}},
        "spec": spec,
    }
    api.call("POST", "/api/v1/persistentvolumes", volume)


def is_reclaimable(volume: Json) -> bool:
    return bool(
        volume["status"].get("phase") == "Released"
        and volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete"
        and volume["metadata"].get("annotations", {}).get(PROVISIONED_BY) == PROVISIONER
        and not volume["metadata"].get("deletionTimestamp")
    )


def reconcile_volumes(api: Api) -> None:
    all_classes = api.items("/apis/storage.k8s.io/v1/storageclasses")
    classes = {c["metadata"]["name"]: c for c in all_classes if c.get("provisioner") == PROVISIONER}
    claims = api.items("/api/v1/persistentvolumeclaims")
    volumes = {v["metadata"]["name"]: v for v in api.items("/api/v1/persistentvolumes")}
    for claim in claims:
        storage_class = classes.get(claim["spec"].get("storageClassName"))
        if storage_class and claim["status"].get("phase") == "Pending" and volume_name(claim) not in volumes:
            provision(api, claim, storage_class)
    for name, volume in volumes.items():
        if is_reclaimable(volume):
            shutil.rmtree(volume["spec"]["hostPath"]["path"], ignore_errors=True)
            api.call("DELETE", f"/api/v1/persistentvolumes/{name}")


def main(state: Path) -> None:
    api = Api(state)
    published: str | None = None
    while True:
        try:
            records = dns_records(api)
            if records != published:
                publish(state, records)
                published = records
            reconcile_volumes(api)
        except Exception as error:  # The API server may be restarting.
            print(time.strftime("%H:%M:%S"), error, flush=True)
            time.sleep(2)
            api = Api(state)
        time.sleep(0.5)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
