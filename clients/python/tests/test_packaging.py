import subprocess
import sys
from xml.etree import ElementTree

import pytest

from cluster import ROOT

OFFLINE = ["--no-index", "--no-build-isolation", "--disable-pip-version-check", "--no-cache-dir"]


@pytest.mark.parametrize(
    "source",
    [str(ROOT / "clients/python"), f"git+{ROOT.as_uri()}#subdirectory=clients/python"],
    ids=["directory", "git"],
)
def test_wheel_has_the_projects_version_and_needs_no_other_package(source, tmp_path):
    def python(*arguments):
        subprocess.run([sys.executable, *arguments], cwd=tmp_path, check=True, timeout=120)

    version = ElementTree.parse(ROOT / "pom.xml").findtext("{*}version")
    python("-m", "pip", "wheel", *OFFLINE, source)
    python("-m", "pip", "install", *OFFLINE, "--target=.", f"sandstore-{version}-py3-none-any.whl")
    python("-S", "-E", "-c", "from sandstore import Client")
    assert (tmp_path / "sandstore/py.typed").exists()
