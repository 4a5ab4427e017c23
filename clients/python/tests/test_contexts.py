import pickle
from pathlib import Path

import pytest

from sandstore import Client

FIXTURE = Path(__file__).parents[3] / "tools/cli/src/test/resources/formats/contexts-v1"
TEXT = FIXTURE.read_text()
PROD = (["https://node1:9000", "https://node2:9000"], "ann", "it's #1 secret=")
LOCAL = "current = a\n[a]\ns3_endpoint = http://127.0.0.1:1\ns3_access_key = k\ns3_secret_key = s\n"
A = (["http://127.0.0.1:1"], "k", "s")


@pytest.fixture
def save(tmp_path, monkeypatch):
    path = tmp_path / "contexts"
    monkeypatch.setenv("SANDSTORECONFIG", str(path))
    monkeypatch.chdir(tmp_path)

    def save(text, encoding="utf-8"):
        path.write_bytes(text.encode(encoding))
        path.chmod(0o600)
        return path

    return save


def settings(client):
    transport = client._transport
    return transport._endpoints, transport.credentials.access_key, transport.credentials.secret_key


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        (TEXT, "utf-8"),
        (TEXT.replace("\n", "\r\n"), "utf-8-sig"),
        (TEXT.replace("\n", "\r\n"), "utf-16"),
        ("\ufeff" + TEXT, "utf-16-be"),
        (TEXT, "utf-32"),
        (TEXT.replace("\n", "\r").rstrip(), "utf-8"),
        (TEXT.replace("\n", " \t# note\n\n  "), "utf-8"),
        (TEXT.replace(" = ", "\xa0=\t").replace("[prod]", "[ Prod ]"), "utf-8"),
        (TEXT.replace("s3_access_key = ", "S3-Access-Key=").replace("version = 1", ""), "utf-8"),
        (TEXT.replace('"it', "\u201cit").replace('="', "=\u201d"), "utf-8"),
        ("# caf\xe9\n" + TEXT, "cp1252"),
    ],
    ids=range(11),
)
def test_version_1_is_read_however_an_editor_saved_it(save, monkeypatch, text, encoding):
    monkeypatch.setattr("sandstore._transport._tls", lambda _: None)
    path = save(text, encoding)
    client = Client()
    assert settings(client) == PROD
    assert client._transport.ca_bundle == str(path.parent / "ca.pem")


def test_an_endpoint_from_elsewhere_never_gets_the_key_of_a_context(save, monkeypatch):
    save(LOCAL)
    with pytest.raises(ValueError, match="pass access_key"):
        Client("http://127.0.0.1:2")
    save("not even read")
    monkeypatch.setenv("SANDSTORE_CONTEXT", "a")
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:2")
    assert settings(Client(access_key="x", secret_key="y")) == (["http://127.0.0.1:2"], "x", "y")


def test_variables_override_the_current_context_but_not_the_argument(save, monkeypatch):
    save(LOCAL)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "x")
    with pytest.raises(ValueError, match="pass secret_key"):
        Client()
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "y")
    assert settings(Client()) == (A[0], "x", "y")
    monkeypatch.setenv("SANDSTORE_ENDPOINTS", "http://127.0.0.1:2")
    assert settings(Client(context="a")) == A


def test_a_local_cluster_hides_the_current_context_but_not_a_named_one(save, monkeypatch):
    (save(LOCAL).parent / ".cluster").mkdir()
    with pytest.raises(ValueError, match="pass endpoints"):
        Client()
    monkeypatch.setenv("SANDSTORE_CONTEXT", "a")
    assert settings(Client()) == A


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("choice", ["chosen = true\n", "chosen\t=\t\u201ctrue\u201d \r\n"])
def test_a_chosen_context_precedes_a_local_cluster(save, choice, encoding):
    (save("version = 2\n" + choice + LOCAL, encoding).parent / ".cluster").mkdir()
    assert settings(Client()) == A


def test_a_pickled_client_keeps_its_cluster(save):
    save(LOCAL)
    pickled = pickle.dumps(Client())
    save("")
    assert settings(pickle.loads(pickled)) == A


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("version = 3\n[a]\nnew = 1", "line 1: this release reads only versions 1 and 2"),
        (LOCAL + "hunter2", "line 6: expected"),
        (LOCAL + "hunter2=", "line 6: unknown key"),
        (LOCAL + "s3_secret_key = hunter2", "line 6: s3_secret_key is set twice"),
        (LOCAL + "certs = 'hunter2", "line 6: quotes"),
        (LOCAL + "[A]", "defined twice"),
        ("version = 2\nchosen = True\n" + LOCAL, "line 2: chosen must be true or false"),
        ("current = b\n[a]", "no context 'b'"),
        ("current = a\n[a]\ntarget = h", "context 'a' has no S3 endpoint"),
        ("#" * ((1 << 20) + 1), "exceeds the limit"),
    ],
    ids=range(10),
)
def test_a_bad_file_is_reported_without_its_secrets(save, text, message):
    save(text)
    with pytest.raises(ValueError, match=message) as error:
        Client()
    assert "hunter2" not in str(error.value)


def test_a_secret_that_others_can_read_is_rejected(save):
    save(LOCAL).chmod(0o644)
    with pytest.raises(ValueError, match="chmod 600"):
        Client()


def test_the_default_file_is_in_the_home_directory_unless_contexts_are_off(save, monkeypatch, tmp_path):
    (tmp_path / ".config/sandstore").mkdir(parents=True)
    save(LOCAL).rename(tmp_path / ".config/sandstore/contexts")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_CONFIG_HOME", raising=False)
    monkeypatch.delenv("SANDSTORECONFIG")
    assert settings(Client()) == A
    monkeypatch.setenv("SANDSTORECONFIG", "off")
    with pytest.raises(ValueError, match="pass endpoints"):
        Client()
