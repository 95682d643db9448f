//go:build integration && linux

package endtoend

import (
	"regexp"
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

var bashBlock = regexp.MustCompile("(?ms)^```bash\n(.*?)^```$")

// shardingCommands returns the blocks of the guide to sharding tests.
func shardingCommands(t *testing.T) (pytest, combinePython, goTest, combineGo, retry string) {
	t.Helper()
	blocks := bashBlock.FindAllStringSubmatch(readManualPage(t, "../../docs/guide/tests.md"), -1)
	if len(blocks) != 5 {
		t.Fatalf("the guide has %d blocks, want 5", len(blocks))
	}

	block := func(i int) string { return strings.TrimSpace(blocks[i][1]) }
	return block(0), block(1), block(2), block(3), block(4)
}

// failedReports prints the names of the JUnit reports that contain a failure.
const failedReports = `echo failed: $(grep -l '<failure' reports/*.xml)`

func wantAll(t *testing.T, printed string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(printed) {
			t.Errorf("the output lacks %q:\n%s", pattern, printed)
		}
	}
}

func TestManualShardsPytest(t *testing.T) {
	suite.Long(t)
	need(t, "/usr/bin/pytest", "python3-coverage")
	pytest, combine, _, _, retry := shardingCommands(t)

	pool := newExamplePool(t, nil)
	pool.provideProgram("python3", `exec /usr/bin/python3 "$@"`)

	p := newProject(pool.n1.host)
	p.write("app/__init__.py", "def add(a, b):\n    return a + b\n\ndef sub(a, b):\n    return a + b\n")
	p.write("tests/test_add.py", "import app\ndef test(): assert app.add(1, 2) == 3\n")
	p.write("tests/test_net.py", "import os\ndef test(): assert os.environ['SCAGENT_ATTEMPT'] != '1'\n")
	p.write("tests/test_sub.py", "import app\ndef test(): assert app.sub(3, 2) == 1\n")

	got := pool.script(p.dir, []string{
		pytest + ` 2>&1 || echo status $?`,
		failedReports,
		`sed -i '$s/+/-/' app/__init__.py`,
		retry + ` >/dev/null`,
		failedReports,
		combine,
	})

	wantAll(t, got, "^tests/test_add.py\t1 passed", "^tests/test_sub.py\t1 failed", "^status 1$",
		`passed only on a retry \(input "tests/test_net.py"\)`, "^failed: reports/3.xml\nfailed:$", `^TOTAL .* 100%$`)
}

func TestManualShardsGoTest(t *testing.T) {
	suite.Long(t)
	need(t, "go", "gotestsum")
	_, _, goTest, combine, retry := shardingCommands(t)

	pool := newExamplePool(t, nil)
	p := newProject(pool.n1.host)
	p.write("go.mod", "module shop\n\ngo 1.27\n")
	for name, result := range map[string]string{"a": "1", "b": "2"} {
		p.write(name+"/f.go", "package "+name+"\n\nfunc F() int { return "+result+" }\n")
		p.write(name+"/f_test.go", "package "+name+"\n\nimport \"testing\"\n\nfunc TestF(t *testing.T) {\n\tif F() != 1 {\n\t\tt.Fail()\n\t}\n}\n")
	}

	got := pool.script(p.dir, []string{
		goTest + ` || echo status $?`,
		failedReports,
		`sed -i s/2/1/ b/f.go`,
		retry + ` >/dev/null`,
		failedReports,
		combine,
	})

	wantAll(t, got, "^shop/a\tDONE 1 tests", "^status 1$", "^failed: reports/2.xml\nfailed:$", `^shop/a/f.go.*100.0%\nshop/b/f.go.*100.0%$`)
}
