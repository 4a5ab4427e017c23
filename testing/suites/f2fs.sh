#!/usr/bin/env bash
# Runs the experiment of ext4 against F2FS to its report, in a guest with Debian's kernel.
# Needs: root linux.uml modprobe ip losetup mkfs.ext4 mkfs.f2fs
. testing/suites/lib.sh

out=target/experiments-in-guest
rm -rf $out
make --no-print-directory build
# The guest's disk is at /mnt.
testing/guest.sh make experiment PROFILES=raft,flash SUBSTRATES=ext4,f2fs ROUNDS="${ROUNDS:-1}" \
  EXPERIMENT_FLAGS="--phases create,small_file,seq_write --duration 6 --warm-up 6 --disk-size 5 --dir /mnt --out $out"

# An experiment skips a file system that the kernel lacks, and still succeeds.
for pair in raft,ext4 raft,f2fs flash,ext4 flash,f2fs; do
  awk -F, -v pair=$pair '$2 "," $3 == pair { phases++; if ($12 > 0 || $15 == 0 || $16 == 0) bad = 1 } END { exit bad || phases < 3 }' \
    $out/*/results.csv || { echo "$pair: a phase is missing, has errors, or counted no device bytes or flushes" >&2 && exit 1; }
done
cat $out/*/report.md
