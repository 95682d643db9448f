package links

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// changedModule makes a module with three changes: to a package without tests, to the data of a test, and to a page.
const changedModule = `
echo 'module example.com/m' >go.mod
for dir in user data other test/links; do
	mkdir -p $dir/testdata
	echo 'package p' | tee $dir/p.go >$dir/p_test.go
done
mkdir plain
echo 'package p' >plain/p.go
echo 'import _ "example.com/m/plain"' >>user/p.go

git init -q -b main
git add .
git -c user.name=test -c user.email=test@example.com commit -q -m first

echo '// changed' >>plain/p.go
touch data/testdata/new other/README.md
`

func TestChangedListsOnlyTestsThatCoverChange(t *testing.T) {
	script, err := filepath.Abs("../../.ci/changed")
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), "sh", "-ec", changedModule+`"$0" -list`, script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")

	got, err := cmd.CombinedOutput()
	if want := "./data\n./test/links\n./user\n"; err != nil || string(got) != want {
		t.Errorf(".ci/changed -list = %q, %v; want %q", got, err, want)
	}
}
