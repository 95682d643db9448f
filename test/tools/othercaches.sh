# shellcheck shell=bash
# Lets another user compile from root's caches of Go, and change neither. The caller is root, in a mount namespace of its own.

# lend_build_cache DIR UID makes a build cache with links to root's results. It copies the index, whose entries Go rewrites.
lend_build_cache() {
  local dir=$1 uid=$2 lent=$1.lent
  mkdir "$dir" "$lent"
  mount --bind -o ro "$(go env GOCACHE)" "$lent"

  # Other builds may change the cache meanwhile. Go compiles again what is missing.
  env -C "$lent" find . -name '*-a' -exec cp --parents -t "$dir" {} + 2>/dev/null || true
  cp --recursive --symbolic-link --no-clobber "$lent"/?? "$dir" 2>/dev/null || true
  find "$dir" -type l -name '*-a' -delete

  date +%s >"$dir/trim.txt" # Go would otherwise try to remove old entries
  chown -R --no-dereference "$uid:$uid" "$dir"
}

# lend_modules DIR shows the module cache at DIR, read-only.
lend_modules() {
  go mod download
  mkdir -p "$1"
  mount --bind -o ro "$(go env GOMODCACHE)" "$1"
}
