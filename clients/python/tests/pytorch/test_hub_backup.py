"""The versions of a model return from a backup, and the Hub's routes serve them."""

from hubs import Hub


def test_every_version_and_tag_resolves_after_a_restore(hub: Hub, name: str) -> None:
    versions = {
        f"v{n}": {"same": b"shared" * 50_000, "w": bytes([n]) * 100_000, f"d/{n}": b"x"} for n in range(3)
    }
    ids = {tag: hub.publish(name, files, "--tag", tag)["version"] for tag, files in versions.items()}
    directory, repository = f"/hub/models/{name}", hub.scratch / "backups"
    hub.cluster.run("backup", "-q", directory, repository)
    for version in ids.values():
        hub.cluster.run("snapshot", "delete", f"{directory}/files", version)
    hub.cluster.run("rm", "-r", directory)
    assert not hub.api.repo_exists(name)
    hub.cluster.run("restore", "-q", repository, directory)
    for tag, files in versions.items():
        assert hub.api.model_info(name, revision=tag).sha == ids[tag]
        assert hub.download(name, tag) == files
    assert hub.publish(name, versions["v0"])["copied_files"] == 0
