#!/bin/sh
# enter-root.sh FOLDER COMMAND…: runs a command with FOLDER as its root. Start it in new mount, PID and UTS namespaces.
set -eu
mount --bind "$1" "$1"
cd "$1"
shift
mount -t proc proc proc
mount -t sysfs sysfs sys
mount --rbind /sys/fs/cgroup sys/fs/cgroup
mount --rbind /dev dev
mount -t tmpfs tmpfs dev/shm
mount -t tmpfs -o mode=755 tmpfs run
hostname bare
# Docker cannot start containers in a chroot.
pivot_root . mnt
/usr/bin/umount --lazy /mnt
# This shell stays as process 1, so that orphans are reaped.
"$@" &
wait $!
