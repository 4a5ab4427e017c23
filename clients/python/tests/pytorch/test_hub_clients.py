"""Hugging Face's own clients, and llama.cpp, load published versions through the gateway."""

import hashlib
import os
import random
import subprocess
import sys
import time
from pathlib import Path

import httpx
import pytest
import torch
import transformers
from hubs import Hub, blob_id, read
from huggingface_hub import HfApi, HfFileSystem, errors

from cluster import HTTPS

LARGE = random.Random(1).randbytes((10 << 20) + 1)
FILES = {"config.json": b"{}", "empty": b"", "w/large.bin": LARGE, "w/ü #?%+&.txt": b"odd"}


def run_client(hub: Hub, script: str, *arguments: object) -> str:
    """Runs a program that has only the two variables, and a new cache."""
    environment = {
        **os.environ,
        "HF_ENDPOINT": HTTPS + "/v1/hub",
        "HF_TOKEN": hub.token,
        "HF_HOME": str(hub.scratch / "home"),
        "SSL_CERT_FILE": str(hub.cluster.ca),
    }
    command = [sys.executable, "-c", script, *map(str, arguments)]
    return subprocess.check_output(command, env=environment, text=True, timeout=180)


def test_from_pretrained_loads_each_revision(hub: Hub, name: str) -> None:
    config = transformers.LlamaConfig(
        vocab_size=64, hidden_size=16, intermediate_size=16, num_hidden_layers=2, num_attention_heads=2
    )
    sums, versions = [], []
    for tag in ("v1", "v2"):
        model = transformers.LlamaForCausalLM(config)
        model.save_pretrained(hub.scratch / tag, max_shard_size="8KB")
        transformers.ByT5Tokenizer().save_pretrained(hub.scratch / tag)
        sums.append(repr(torch.cat([each.flatten() for each in model.parameters()]).sum().item()))
        versions.append(hub.json("model", "publish", hub.scratch / tag, name, "--tag", tag)["version"])
    script = """
import sys, torch, transformers
assert transformers.AutoTokenizer.from_pretrained(sys.argv[1])("a").input_ids == [100, 1]
for revision in (None, *sys.argv[2:]):
    model = transformers.AutoModelForCausalLM.from_pretrained(sys.argv[1], revision=revision)
    print(torch.cat([each.flatten() for each in model.parameters()]).sum().item())
"""
    assert run_client(hub, script, name, "v1", versions[1]).split() == [sums[1], sums[0], sums[1]]


def test_load_dataset_downloads_and_streams(hub: Hub, name: str) -> None:
    for tag, rows in (("old", 3), ("new", 5)):
        lines = b"".join(b'{"n": %d}\n' % i for i in range(rows))
        hub.publish(
            f"datasets/{name}", {"data/train.jsonl": lines, "data/test.jsonl": lines[:9]}, "--tag", tag
        )
    script = """
import sys, datasets
datasets.config.USE_PARQUET_EXPORT = False  # It would look up another host.
print(datasets.load_dataset(sys.argv[1]).num_rows)
print([row["n"] for row in datasets.load_dataset(sys.argv[1], revision="old", split="train", streaming=True)])
"""
    assert run_client(hub, script, name).splitlines() == ["{'train': 5, 'test': 1}", "[0, 1, 2]"]


def test_metadata_has_the_hubs_hashes_and_references(hub: Hub, name: str) -> None:
    first = hub.publish(name, FILES, "--tag", "v1", "-m", "first")["version"]
    second = hub.publish(name, {**FILES, "config.json": b"[]"})["version"]
    api = hub.api
    assert hub.download(name, "v1") == hub.download(name, first[:7]) == FILES
    info = api.model_info(name, revision="v1", files_metadata=True)
    siblings = {each.rfilename: each for each in info.siblings}
    assert (info.sha, info.private, set(siblings)) == (first, True, set(FILES))
    assert siblings["config.json"].blob_id == blob_id(b"{}")
    assert siblings["w/large.bin"].lfs.sha256 == hashlib.sha256(LARGE).hexdigest()
    refs = api.list_repo_refs(name)
    assert [(each.name, each.target_commit) for each in refs.branches + refs.tags] == [
        ("main", second),
        ("v1", first),
    ]
    assert [(each.commit_id, each.title) for each in api.list_repo_commits(name)] == [
        (second, ""),
        (first, "first"),
    ]
    assert [each.path for each in api.list_repo_tree(name)] == ["config.json", "empty", "w"]
    found = api.get_paths_info(name, ["w", "w/ü #?%+&.txt", "missing", "../../versions"], expand=True)
    assert [(each.path, each.last_commit.oid) for each in found] == [("w", second), ("w/ü #?%+&.txt", second)]
    assert name in [each.id for each in api.list_models(author="acme")]
    assert api.whoami()["name"] == "consumer"
    with HfFileSystem(endpoint=hub.endpoint, token=hub.token).open(f"{name}@v1/w/large.bin") as file:
        file.seek(5_000_000)
        assert file.read(9) == LARGE[5_000_000:5_000_009]
    folder = api.snapshot_download(name, local_dir=hub.scratch / "local")
    assert not api.verify_repo_checksums(name, local_dir=folder).mismatches


def test_errors_have_the_types_that_clients_expect(hub: Hub, name: str) -> None:
    hub.publish(name, {"d/a": b"a"})
    api, cache = hub.api, hub.scratch / "cache"
    for missing in ("b", "d", "d/a/b"):
        with pytest.raises(errors.RemoteEntryNotFoundError):
            api.hf_hub_download(name, missing, cache_dir=cache)
    with pytest.raises(errors.RemoteEntryNotFoundError):
        list(api.list_repo_tree(name, "missing"))
    with pytest.raises(errors.RevisionNotFoundError):
        api.hf_hub_download(name, "d/a", revision="refs/pr/1", cache_dir=cache)
    for other in ("gpt2", "acme/missing"):
        with pytest.raises(errors.RepositoryNotFoundError):
            api.hf_hub_download(other, "d/a", cache_dir=cache)
        assert not api.repo_exists(other) and not api.revision_exists(other, "main")
    assert not api.repo_exists(name, repo_type="dataset")
    with pytest.raises(errors.HfHubHTTPError, match="sandstore model publish"):
        api.create_repo("acme/new")
    with pytest.raises(errors.HfHubHTTPError):  # transformers then starts no conversion elsewhere.
        list(api.get_repo_discussions(name))
    with pytest.raises(errors.HfHubHTTPError, match="/v1/hub"):
        HfApi(endpoint=hub.cluster.plain, token=hub.token).model_info(name)


def test_download_resumes_in_its_version_after_the_tag_has_moved(hub: Hub, name: str) -> None:
    hub.publish(name, {"w": LARGE})
    with httpx.Client(headers={"Authorization": f"Bearer {hub.token}"}) as http:
        file = hub.api.get_hf_file_metadata(url=f"{hub.endpoint}/{name}/resolve/main/w")
        hub.publish(name, {"w": LARGE[::-1]})
        rest = http.get(file.location, headers={"Range": "bytes=1000-", "If-Range": f'"{file.etag}"'})
        assert (rest.status_code, rest.content == LARGE[1000:]) == (206, True)
        assert http.get(file.location, headers={"If-None-Match": rest.headers["ETag"]}).status_code == 304
        assert http.get(file.location, headers={"Range": f"bytes={len(LARGE)}-"}).status_code == 416
        for path in ("..%2F..%2F..%2Fversions", "%2Fw", ".snapshots/x"):
            assert http.get(file.location[:-1] + path).headers["X-Error-Code"] == "EntryNotFound"


def test_private_name_looks_like_a_missing_one_until_it_is_shared(hub: Hub, name: str) -> None:
    private = name.replace("acme", "secret")
    hub.publish(private, {"a": b"a"})

    def responses(repository: str, token: str | None) -> list[object]:
        routes = ["{}/resolve/main/a", *("api/models/{}" + end for end in ("", "/refs", "/tree/main"))]
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        replies = [httpx.get(f"{hub.endpoint}/{each.format(repository)}", headers=headers) for each in routes]
        return [(each.status_code, each.text, each.headers["X-Error-Code"]) for each in replies]

    wrong = hub.token[:-1] + ("0" if hub.token[-1] != "0" else "1")
    for token, status in ((None, 401), (wrong, 401), (hub.token, 404)):
        assert responses(private, token) == responses("secret/missing", token)
        assert {each[0] for each in responses(private, token)} == {status}
    assert private not in [each.id for each in hub.api.list_models()]

    hub.cluster.run("share", f"/hub/models/{private}", "consumer")
    assert hub.download(private) == {"a": b"a"}
    assert private in [each.id for each in hub.api.list_models()]
    hub.publish(private + "-2", {"a": b"a"})
    assert not hub.api.repo_exists(private + "-2")
    hub.cluster.run("share", f"/hub/models/{private}", "consumer", "--revoke")
    assert not hub.api.repo_exists(private)


@pytest.mark.parametrize("change", ["delete", "revoke"])
def test_downloads_by_id_end_with_a_deletion_or_revocation(hub: Hub, name: str, change: str) -> None:
    private = name.replace("acme", "secret")
    old = hub.publish(private, {"a": b"old"})["version"]
    share = ("share", f"/hub/models/{private}", "consumer")
    hub.cluster.run(*share)
    hub.publish(private, {"a": b"new"})
    url = f"{hub.endpoint}/{private}/resolve/{old}/a"
    with httpx.Client(headers={"Authorization": f"Bearer {hub.token}"}) as client:
        assert client.get(url).content == b"old"
        command = ("model", "delete", private, old) if change == "delete" else (*share, "--revoke")
        process = hub.start(*command)
        while process.poll() is None:  # The gateway keeps remembering the version.
            client.get(url)
            time.sleep(0.01)
        assert process.returncode == 0, process.communicate()
        assert client.get(url).status_code in (403, 404)


def test_revoked_token_stops_working(hub: Hub) -> None:
    token = hub.cluster.run("token", "add", "consumer").strip()
    url, headers = hub.endpoint + "/api/whoami-v2", {"Authorization": f"Bearer {token}"}
    assert httpx.get(url, headers=headers).status_code == 200
    hub.cluster.run("token", "revoke", token.split("_")[1])
    time.sleep(1)  # The documented delay.
    assert httpx.get(url, headers=headers).status_code == 401


def test_buckets_named_like_the_hubs_routes_stay_buckets(hub: Hub, name: str) -> None:
    hub.publish(name, {"a": b"model"})
    client = hub.cluster.client()
    for bucket, key in (("api", f"models/{name}"), ("acme", name[5:] + "/resolve/main/a")):
        client.create_bucket(bucket)
        client.put(bucket, key, b"object")
        assert hub.cluster.boto3().get_object(Bucket=bucket, Key=key)["Body"].read() == b"object"


def test_listing_of_thousands_of_files_has_pages_and_imports(hub: Hub, name: str) -> None:
    files = {f"d{i % 3}/e{i % 7}/{i}": b"%d" % i for i in range(2500)} | {
        f"flat/{i}": b"" for i in range(1000)
    }
    hub.publish(name, files)
    assert sorted(hub.api.list_repo_files(name)) == sorted(files)
    assert len(list(hub.api.list_repo_tree(name, "flat"))) == 1000
    assert len(hub.api.model_info(name).siblings) == len(files)
    assert hub.json("import", f"hf://{name}", f"/copies/{name}", HF_TOKEN=hub.token)["copied"] == len(files)
    hub.cluster.run("get", "-q", f"/copies/{name}", hub.scratch / "copy")
    assert read(hub.scratch / "copy") == files


@pytest.mark.skipif("LLAMA_PYTHON" not in os.environ, reason="needs LLAMA_PYTHON=$(.ci/python-env llama)")
def test_llama_cpp_downloads_and_runs_a_model(hub: Hub, name: str) -> None:
    python, model = Path(os.environ["LLAMA_PYTHON"]), hub.scratch / "tiny.gguf"
    subprocess.check_call([python, Path(__file__).with_name("tiny_gguf.py"), model])
    hub.publish(name, {"tiny-Q4_K_M.gguf": model.read_bytes()})
    environment = {
        "HF_ENDPOINT": hub.endpoint,
        "HF_TOKEN": "hf_" + hub.token.replace("_", ""),
        "HF_HOME": str(hub.scratch / "home"),
        "HOME": str(hub.scratch),
    }
    command = [
        str(python.with_name("llama-completion")),
        "-hf",
        name,
        "-p",
        "a",
        "-n",
        "2",
        "-t",
        "1",
        "-no-cnv",
    ]
    subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, check=True, timeout=120)
    assert [path.read_bytes() for path in (hub.scratch / "home").rglob("*.gguf")] == [model.read_bytes()]
