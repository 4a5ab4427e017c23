import pytest
from stores import ROOT, Store, run


def test_commands_of_the_guide_import_a_bucket(control: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    control.sdk.make_bucket("photos")
    for key in "a.jpg", "2024/summer/é 1.jpg":
        control.put("photos", key)
    monkeypatch.delenv("MC_HOST_sand", raising=False)
    monkeypatch.setenv("MINIO_URL", control.url)
    monkeypatch.setenv("MINIO_ROOT_USER", control.key)
    monkeypatch.setenv("MINIO_ROOT_PASSWORD", control.secret)
    trace = run(str(ROOT / ".ci/documented-commands"), "docs/guides/minio.md")
    assert "+ mc diff old/photos sand/photos\n+ " in trace
