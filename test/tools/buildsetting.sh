# shellcheck shell=bash
# The build setting of all scripts, which is that of a release. With any other one, Go compiles each package again.
# With -trimpath, the keys of Go's cache lack the path of the checkout, so all clones share their compiled packages.
export CGO_ENABLED=0

if command -v go >/dev/null; then
  GOFLAGS=$(go env GOFLAGS)
  [[ " $GOFLAGS " == *" -trimpath "* ]] || GOFLAGS="${GOFLAGS:+$GOFLAGS }-trimpath"
  export GOFLAGS
fi
