"""Three real nodes with TLS, an HTTPS gateway and a second, plain gateway."""

import os
import re
import signal
import socket
import subprocess
from pathlib import Path

import boto3
from botocore.config import Config

from sandstore import Client

ROOT = Path(__file__).resolve().parents[3]
HTTPS = "https://127.0.0.1:9000"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


class Cluster:
    def __init__(self, directory):
        self.directory = directory
        self.ca = directory / "certs/https/ca.pem"
        self.plain = f"http://127.0.0.1:{free_port()}"
        self.environment = {**os.environ, "SANDSTORE_CERTS": str(directory / "certs/client")}
        self._second = None

    def run(self, *arguments):
        command = [ROOT / "bin/sandstore", *map(str, arguments)]
        environment = os.environ if arguments[0] == "cluster" else self.environment
        return subprocess.check_output(command, env=environment, text=True, timeout=180)

    def start(self):
        """Starts the nodes and the HTTPS gateway, as far as they are not running."""
        output = self.run("cluster", "up", "--dir", self.directory, "--s3", "--https")
        self.primary_at_start = re.search(r"primary (\S+),", output)[1]
        self.key, self.secret = (self.directory / "s3.keys").read_text().split()

    def start_plain(self):
        options = ["--keys", self.directory / "s3.keys", "--listen", self.plain.removeprefix("http://")]
        self._second = subprocess.Popen([ROOT / "bin/sandstore", "s3", *options], env=self.environment)
        self.client(self.plain).storage_options()

    def kill_plain(self):
        if self._second:
            self._second.kill()
            self._second.wait()

    def kill(self, name):
        os.kill(int((self.directory / name / "pid").read_text().split()[0]), signal.SIGKILL)

    def gateway_pid(self):
        return int((self.directory / "s3.pid").read_text().split()[0])

    def kill_gateway(self):
        os.kill(self.gateway_pid(), signal.SIGKILL)

    def stop(self):
        self.kill_plain()
        self.run("cluster", "down", "--dir", self.directory, "--wipe")

    def client(self, endpoints=HTTPS, **options):
        return Client(
            endpoints, **{"access_key": self.key, "secret_key": self.secret, "ca_bundle": self.ca, **options}
        )

    def boto3(self, access_key=None, secret_key=None, **config):
        return boto3.client(
            "s3",
            endpoint_url=self.plain,
            region_name="us-east-1",
            aws_access_key_id=access_key or self.key,
            aws_secret_access_key=secret_key or self.secret,
            config=Config(retries={"total_max_attempts": 1}, **config),
        )

    def add_user(self, name, *options):
        self.run("user", "add", name, *options)
        key, secret = self.run("key", "add", name, "--keys", self.directory / "s3.keys").split()
        return {"access_key": key, "secret_key": secret}

    def variables(self):
        """Returns the environment of a user's program."""
        return {
            **os.environ,
            "PYTHONPATH": str(ROOT / "clients/python/src"),
            "SANDSTORE_ENDPOINTS": f"{HTTPS},{self.plain}",
            "AWS_ACCESS_KEY_ID": self.key,
            "AWS_SECRET_ACCESS_KEY": self.secret,
            "AWS_CA_BUNDLE": str(self.ca),
        }
