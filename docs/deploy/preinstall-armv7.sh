#!/bin/sh
# Rejects a processor that is too old for this package. dpkg does not: it calls both armv6 and armv7 armhf.
set -e

machine=$(uname -m)
case $machine in
armv6*)
	echo "this package of scagent needs armv7, and the processor is $machine; install the package for armv6" >&2
	exit 1
	;;
esac
