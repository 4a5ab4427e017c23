#!/bin/sh
# Makes the certificates that lie here, which are valid until 2126.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
algorithm='EC -pkeyopt ec_paramgen_curve:P-256'
# shellcheck disable=SC2086 # several words
key() { openssl genpkey -algorithm $algorithm -out "$1" 2>/dev/null; }
authority() { # NAME CLUSTER
  mkdir -p "$work/$1" && touch "$work/$1/index" && echo 01 > "$work/$1/serial"
  key "$work/$1/key.pem"
  openssl req -x509 -new -key "$work/$1/key.pem" -days 36500 -subj "/O=Sand Store/CN=$2" \
    -addext 'keyUsage=critical,keyCertSign,cRLSign' -out "$work/$1/ca.pem"
  cat > "$work/$1/conf" <<END
[ca]
default_ca = it
[it]
dir = $work/$1
new_certs_dir = $work/$1
database = $work/$1/index
serial = $work/$1/serial
certificate = $work/$1/ca.pem
private_key = $work/$1/key.pem
default_md = sha256
policy = any
unique_subject = no
[any]
commonName = supplied
END
}
certificate() { # DIRECTORY AUTHORITY URI FROM UNTIL
  mkdir -p "$1"
  key "$1/key.pem"
  openssl req -new -key "$1/key.pem" -subj "/CN=$1" -out "$work/request"
  printf 'subjectAltName=URI:%s\nkeyUsage=critical,digitalSignature\n' "$3" > "$work/extensions"
  openssl ca -batch -config "$work/$2/conf" -in "$work/request" -startdate "$4" -enddate "$5" \
    -extfile "$work/extensions" -notext -out "$1/cert.pem" 2>/dev/null
  cp "$work/$2/ca.pem" "$1/ca.pem"
}
always='20200101000000Z 21250101000000Z'
authority own sand
authority others sand
# shellcheck disable=SC2086 # two words
{
  certificate node-1 own sandstore://sand/node/node-1 $always
  certificate node-2 own sandstore://sand/node/node-2 $always
  certificate ann own sandstore://sand/client/ann $always
  certificate ended own sandstore://sand/node/ended 20200101000000Z 20210101000000Z
  certificate early own sandstore://sand/node/early 21200101000000Z 21250101000000Z
  certificate foreign own sandstore://stone/node/node-1 $always
  certificate ann-next others sandstore://sand/client/ann $always
  certificate stranger others sandstore://sand/node/node-1 $always
  certificate nobody own https://example.org/node-1 $always
  authority third sand
  algorithm='RSA -pkeyopt rsa_keygen_bits:4096'
  certificate rsa third sandstore://sand/node/rsa $always
  algorithm=ED25519
  certificate edwards third sandstore://sand/node/edwards $always
}
