#!/bin/sh
# Creates server certificates as other CAs issue them: below an intermediate CA, with keys in OpenSSL's older formats.
set -eu
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
certify() { # NAME KEY [OPTION...]
  name=$1 key=$2
  shift 2
  openssl req -x509 -new -key "$key" -days 36500 -subj "/CN=$name" "$@"
}
for name in root intermediate; do openssl ecparam -genkey -name prime256v1 -out "$work/$name.key"; done
certify root "$work/root.key" >ca.pem
certify intermediate "$work/intermediate.key" -CA ca.pem -CAkey "$work/root.key" >"$work/intermediate.pem"
openssl genrsa -traditional -out rsa.key 2048
openssl ecparam -genkey -name secp384r1 -out ec.key
openssl pkey -in ec.key -aes128 -passout pass:secret -out encrypted.key
for name in rsa ec; do
  certify $name $name.key -CA "$work/intermediate.pem" -CAkey "$work/intermediate.key" \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1 | cat - "$work/intermediate.pem" >$name.pem
done
