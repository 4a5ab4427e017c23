# What etcd is told once it runs, on Kubernetes and under Compose. Sourced.
# shellcheck shell=bash

# confine_etcd PREFIX ETCDCTL: the nodes' user may use the keys below the prefix, and nothing else. etcd takes a
# certificate's CN for the user. ETCDCTL leaves its words in refusal when it fails. Bears repetition.
confine_etcd() {
  local words
  for words in 'user add root --no-password' 'role add root' 'user grant-role root root' \
    'user add sandstore --no-password' 'role add sandstore' \
    "role grant-permission sandstore --prefix readwrite $1/" 'user grant-role sandstore sandstore' 'auth enable'; do
    # shellcheck disable=SC2086 # they are words
    "$2" $words || [[ $refusal = *'already exists'* ]] || die "etcd rejected: etcdctl $words" "$refusal"
  done
  say "   etcd authentication is enabled: the nodes can access only $1/"
}
