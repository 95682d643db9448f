# shellcheck shell=bash
# The files of the checkout as a commit of them would have them: with changed and new files, and without ignored ones.

# tree_hash prints git's hash of these files. It changes neither the index nor a reference.
tree_hash() (
  dir=$(mktemp -d) || exit
  trap 'rm -rf "$dir"' EXIT

  export GIT_INDEX_FILE=$dir/index
  git read-tree HEAD && git add --all && git write-tree
)

# clone_tree DIR makes a clone whose branch main has these files. If they differ from HEAD, it has a further commit.
clone_tree() {
  local tree
  tree=$(tree_hash) || return

  # A local clone copies all objects, and so those of the tree.
  git clone -q --no-hardlinks . "$1" || return
  git -C "$1" checkout -q -B main || return
  [ "$tree" != "$(git rev-parse 'HEAD^{tree}')" ] || return 0

  git -C "$1" read-tree -u --reset "$tree" &&
    git -C "$1" -c user.name=test -c user.email=test@example.com commit -q -m 'uncommitted changes'
}
