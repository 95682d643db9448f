#!/bin/sh
# Builds the part of a snapshot release that is for one processor with Linux: the static program, and its
# packages for dpkg, rpm and apk. .goreleaser.yaml describes them.
#
#   docs/deploy/package.sh DIR
#
# GOARCH, GOARM and GOAMD64 select the processor (default: that of this machine), and VERSION the version of
# the packages (default: that of a snapshot).
set -eu

if [ $# != 1 ]; then
	echo "usage: $0 DIR" >&2
	exit 2
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

target=linux_$(go env GOARCH)
case $target in
linux_arm) target=${target}_$(go env GOARM) ;;
linux_amd64) target=${target}_$(go env GOAMD64) ;;
esac

# GoReleaser has no option for a release of one target.
sed -e '/libraries.py/d' -e '/extra_files:/d' -e "s/^\( *targets:\).*/\1 [$target]/" .goreleaser.yaml >"$work/config.yaml"
echo "dist: $work/dist" >>"$work/config.yaml"
docs/deploy/goreleaser.sh release --snapshot --skip archive --config "$work/config.yaml"

cp "$work"/dist/*.deb "$work"/dist/*.rpm "$work"/dist/*.apk "$work"/dist/*/scagent "$out"
