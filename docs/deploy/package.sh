#!/bin/sh
# Builds the static program and its packages for dpkg, rpm and apk.
#
#   docs/deploy/package.sh DIR
#
# GOARCH selects the processor (default: that of this machine), and VERSION the version of the
# packages (default: that of the program).
set -eu

nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0

if [ $# != 1 ]; then
	echo "usage: $0 DIR" >&2
	exit 2
fi
mkdir -p "$1"
out=$(cd "$1" && pwd)
here=$(cd "$(dirname "$0")" && pwd)
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

# build FILE builds the program for GOARCH.
build() {
	CGO_ENABLED=0 GOOS=linux go build -C "$here/../.." -buildvcs=true -ldflags '-s -w' -o "$1" .
}
ARCH=$(go env GOARCH)
build "$stage/scagent"
tool=$stage/scagent # a program that runs on this machine
if [ "$ARCH" != "$(go env GOHOSTARCH)" ]; then
	tool=$stage/tool
	GOARCH= build "$tool"
fi

# The version of an untagged commit contains its time and its hash. The packages get only the time.
if [ -z "${VERSION:-}" ]; then
	VERSION=$("$tool" version | cut -d' ' -f2 | sed -E 's/^v//; s/-.*([0-9]{14})-[0-9a-f]{12}.*/-pre\1/; s/^devel$/0.0.0/')
fi

# save FILE ARG... runs the program and writes its output to a file below share. It writes no empty
# file.
save() {
	file=$stage/share/$1
	shift
	text=$("$tool" "$@") || text=
	if [ -n "$text" ]; then
		mkdir -p "$(dirname "$file")"
		printf '%s\n' "$text" >"$file"
	fi
}
save man/man1/scagent.1 man
save bash-completion/completions/scagent completion bash
save zsh/vendor-completions/_scagent completion zsh # the directory of Debian
save fish/vendor_completions.d/scagent.fish completion fish
if [ -e "$stage/share/man/man1/scagent.1" ]; then
	gzip -9n "$stage/share/man/man1/scagent.1"
fi
mkdir -p "$stage/share/doc/scagent"
cp "$here/../operate/install.md" "$here/../operate/security.md" "$stage/share/doc/scagent"
cp "$here"/*.sh "$here/config.json" "$stage"
for manager in service openrc; do
	cp "$here/../../command/internal/install/install.$manager" "$stage/scagent.$manager"
done

export ARCH VERSION
cd "$stage" # nfpm looks for the files here
for format in deb rpm apk; do
	GOARCH= GOFLAGS=-mod=mod go run "$nfpm" package -f "$here/nfpm.yaml" -p "$format" -t "$out"
	if [ -d share/zsh/vendor-completions ]; then # the directory of other systems
		mv share/zsh/vendor-completions share/zsh/site-functions
	fi
done
cp "$stage/scagent" "$out/scagent"
