#!/usr/bin/env bash
# Builds the tarball from a git URL and uses it without the checkout, also with the Python package from a wheel and from a git URL.
# Needs: root git mvn micromamba unshare setpriv ip curl
. testing/suites/lib.sh

fail() { echo "packages: $*" >&2 && exit 1; }

python=$(.ci/python-env gate)
url=$("$python" -c 'import pathlib; print(pathlib.Path.cwd().as_uri())')
checkout=$PWD
commit=$(git rev-parse --short=7 HEAD)
work=$(mktemp -d)
user=(env -i PATH=/usr/bin:/bin "HOME=$work" SANDSTORECONFIG=off AWS_EC2_METADATA_DISABLED=true)
sandstore() { "${user[@]}" "$work/unpacked/bin/sandstore" "$@"; }
pip() { "$python" -m pip "$@" --quiet --no-index --no-build-isolation --disable-pip-version-check --no-cache-dir; }
cd "$work" || exit
trap '[ ! -e .cluster ] || sandstore cluster down --wipe; rm -rf "$work"' EXIT

git clone -q --depth 1 "$url" clone
make -C clone --no-print-directory dist
"$checkout/.ci/tarball" "$work"/clone/target/dist/sandstore-*.tar.gz
mkdir unpacked
tar -xzf clone/target/dist/sandstore-*.tar.gz -C unpacked --strip-components=1
pip wheel ./clone/clients/python
rm -rf clone
[[ $(sandstore --version) == *"$commit"* ]] || fail "the tarball is not of commit $commit: $(sandstore --version)"

pip install --target from-wheel sandstore-*.whl
pip install --target from-git "git+$url#subdirectory=clients/python"
awk '$0 == "END" { exit } inside; /^python - <</ { inside = 1 }' unpacked/docs/guides/python.md >example.py

for package in from-wheel from-git; do
  sandstore cluster up --s3
  read -r key secret <.cluster/s3.keys
  # -S hides every other installed package.
  output=$("${user[@]}" "PYTHONPATH=$package" "AWS_ACCESS_KEY_ID=$key" "AWS_SECRET_ACCESS_KEY=$secret" \
    AWS_ENDPOINT_URL=http://127.0.0.1:9000 "$python" -S example.py)
  [ "$output" = "[b'sample 7', b'999']" ] || fail "$package: the example printed: $output"
  [ "$(sandstore cat /samples/7.txt)" = "sample 7" ] || fail "$package: the command line does not read what the example wrote"
  sandstore cluster down --wipe
done
