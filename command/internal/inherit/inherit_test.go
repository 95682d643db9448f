package inherit

import (
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/aspect/inherited"
)

func variablesOf(entries ...string) inherited.Variables {
	shell := NewShell(append([]string{"HOME=/home/ann"}, entries...), []string{"/home/ann/p"})
	return shell.Variables(func(name string) bool { return name == "GIVEN" })
}

// fateOf says what becomes of the first of the entries.
func fateOf(entries ...string) string {
	name, _, _ := strings.Cut(entries[0], "=")
	v := variablesOf(entries...)
	if _, isSent := v.Values[name]; isSent {
		return "sent"
	}
	if slices.Contains(v.Withheld, name) {
		return "withheld"
	}
	return "silent"
}

func wantFate(t *testing.T, want string, entries ...string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the test uses Unix paths")
	}

	for _, entry := range entries {
		if got := fateOf(strings.Split(entry, " & ")...); got != want {
			t.Errorf("%.80s is %s, want %s", entry, got, want)
		}
	}
}

func TestOrdinaryVariablesAreSent(t *testing.T) {
	wantFate(t, "sent",
		"CFLAGS=-O3 -march=x86-64-v3 -fno-omit-frame-pointer", "OUT=build", "EMPTY=", "ENV=production", "CI=true", "OMP_NUM_THREADS=4",
		"TZ=Asia/Tokyo", "LC_ALL=C", "LC_COLLATE=C", "PYTEST_ADDOPTS=-x", "PYTHONWARNINGS=error", "MAKEFLAGS=-j8", "npm_config_loglevel=warn",
		"RUST_LOG=my_crate::server=debug,hyper=info", "CARGO_BUILD_TARGET=x86_64-unknown-linux-musl", "GOFLAGS=-mod=vendor", "GOPRIVATE=example.org/*",
		"JAVA_TOOL_OPTIONS=-XX:+UseContainerSupport -XX:MaxRAMPercentage=75", "NODE_OPTIONS=--max-old-space-size=4096",
		"TORCH_CUDA_ARCH_LIST=8.0;8.6;9.0a", "RUN=resnet50_lr1e-3_bs256_ep10_v2", "MODEL=meta-llama/Llama-3.1-8B-Instruct",
		"TEST=TestWaitingTaskNamesWhoHasTheGPU", "DATA_ROOT=/mnt/data", "API_URL=https://example.org/v1?page=2", "SEED=123456789012345678901234567890",
		"MAX_TOKENS=100", "TOKENIZERS_PARALLELISM=false", "GIT_AUTHOR_NAME=Ann", "SORT_KEY=id", "KEY_COLUMN=id", "TABLE_PARTITION_KEY=id", "API_KEY=",
		"GITHUB_SHA=6230e0f95c1d4b7a8e9f0a1b2c3d4e5f6a7b8c9d", "LDFLAGS=-X main.commit=6230e0f95c1d4b7a8e9f0a1b2c3d4e5f6a7b8c9d",
		"RUN_ID=123e4567-e89b-12d3-a456-426614174000", "IMAGE=app@sha256:"+strings.Repeat("0f", 32), "SOURCE_SHA256="+strings.Repeat("0f", 32),
		"PYTHONPATH=src:/home/ann/p/lib", "CARGO_TARGET_DIR=/home/ann/p/out", "USE_CACHE=1", "HISTOGRAM_BINS=10",
		"AUTH_ENABLED=false", "PAD_TOKEN_ID=0", "SESSION_TIMEOUT=30", "PIN_MEMORY=true", "CMAKE_ARGS=-DUSE_SECRET=OFF", "HOST=db", "PROMPT=hello",
		"NODE_ENV=production & SESSION_ENV=production", "REDIS_CACHE=redis://localhost:6379/0", "PYTHONHASHSEED=0", "DISTRO=ubuntu & DESKTOP_SESSION=ubuntu",
		"REPO=git+ssh://git@example.org/a.git", "TOOL=golang.org/x/tools@v0.1.0", "ACTION=actions/checkout@main", "LDFLAGS=-L/opt/openssl@3/lib",
		"MAIL_TO=ann@example.org", "RUN=^(TestParse|TestFormat)$", "FORMAT=%(asctime)s-%(levelname)s", "OUT=/home/ann/p/out & PWD=/home/ann/p",
	)
}

func TestWhatDescribesTheHostStaysSilently(t *testing.T) {
	wantFate(t, "silent",
		"PATH=/bin", "USER=ann", "LANG=de_DE.UTF-8", "LC_TIME=C", "CUDA_VISIBLE_DEVICES=0", "https_proxy=http://ann:pw@proxy",
		"SSH_AUTH_SOCK=/run/a", "XDG_SESSION_ID=2", "TERM_SESSION_ID=w0", "SESSION_MANAGER=local/x", "VSCODE_GIT_IPC_HANDLE=/run/b",
		"GOPATH=/home/ann/go", "JAVA_HOME=/usr/lib/jvm/17", "CCACHE_DIR=/var/c", "UV_CACHE_DIR=~/c", "NVM_BIN=/x", "CONDA_PREFIX=/opt/conda",
		"PYTHONPATH=/opt/lib:", "HOST=x86_64-conda-linux-gnu & CONDA_BUILD_SYSROOT=/opt/conda", "PYTHONHOME=/opt/py", "PYTEST_CURRENT_TEST=a", "MPLBACKEND=module://inline",
		"MAKEFLAGS=-j8 --jobserver-auth=3,4 & MAKELEVEL=1", "npm_package_name=app & npm_lifecycle_event=test",
		"GIT_INDEX_FILE=.git/index", "DIRENV_DIFF=eJx0", "PS1=$", "_=/bin/env", "GITHUB_OUTPUT=/home/ann/o",
		"SCAGENT_JOIN=hub", "BASH_FUNC_f%%=() { :; }", "GIVEN=1",
	)
}

func TestCredentialsAreWithheld(t *testing.T) {
	wantFate(t, "withheld",
		"API_KEY=id", "KEY=id", "RESORT_KEY=id", "SECRET_SORT_KEY=id", "COSMOS_PRIMARY_KEY=abcdefghijklmnopqrstuvwxyz", "HF_TOKEN=x", "PGPASSWORD=x",
		"SSHPASS=x", "DB_PASS=x", "MYSQL_PWD=x", "BW_SESSION=x", "OP_SESSION_my=x", "OTEL_EXPORTER_OTLP_HEADERS=a=b", "SENTRY_DSN=x",
		"STORE=postgres://ann:sesame@db/x", "STORE=ann:sesame@tcp(db)/x", "STORE=Server=db;Password=sesame", `CONFIG={"password": "sesame"}`,
		"ARGS=--token sesame", "ARGS=-u ann:sesame", "CURL=Authorization: Basic YQ==", "PING=https://example.org/123e4567-e89b-12d3-a456-426614174000",
		"A=ghp_"+strings.Repeat("a", 36), "A=AKIA"+strings.Repeat("A", 16), "A="+strings.Repeat("0f", 16), "A="+strings.Repeat("0f", 32),
		"A=-----BEGIN PRIVATE KEY-----", "ARGS=-p sesame & DB_PASSWORD=sesame", "A=x sesame & SCAGENT_SECRET=sesame",
		"CI_PSW=x", "DBPWD=x", "TF_VAR_dbPw=x", "PKCS11_PIN=1234", "DB_PASSWORD=123456", "GITHUB_TOKENS=x", "BUNDLE_GEMS__EXAMPLE__COM=a:b",
		"ETCDCTL_USER=root:sesame", "A=jdbc:oracle:thin:scott/sesame@db:1521:XE", "A=scott/sesame@ORCL", "A=root:sesame@/app", "A=ann:sesame@proxy",
		"A=postgres://ann:ses/ame@db/app", "A=-Dhttps.proxyPass=sesame", `A={"db": {"pass":"sesame"}}`, "A=-v --requirepass sesame", "A=-uroot -psesame",
		"A=--extra-vars=become_pass=sesame", "A=machine a login b password sesame", "A=https://example.org/"+strings.Repeat("0f", 20),
		"SHARED_ACCESS="+strings.Repeat("0f", 32), "WANDB_API="+strings.Repeat("0f", 20), "A=x7!kQ2#mB9^tR4&z",
		"A=-x sesame & https_proxy=http://ann:sesame@proxy", "A=-x sesame & SSH_PASSWORD=sesame",
		"BIG="+strings.Repeat("a", 4097), "ODD=\xff",
	)
}

func TestRandomKeysAreWithheld(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for name, encode := range map[string]func([]byte) string{
		"base64": base64.StdEncoding.EncodeToString,
		"URL":    base64.RawURLEncoding.EncodeToString,
		"base32": base32.StdEncoding.EncodeToString,
		"hex":    hex.EncodeToString,
	} {
		missed := 0
		for range 1000 {
			key := make([]byte, 32)
			random.Read(key)
			if fateOf("A="+encode(key)) != "withheld" {
				missed++
			}
		}
		if missed > 20 {
			t.Errorf("%s: %d of 1,000 keys under an ordinary name are sent, want at most 20", name, missed)
		}
	}
}

func TestLargestValuesAreWithheldBeyondTheLimit(t *testing.T) {
	entries := []string{"SMALL=1"}
	for _, name := range strings.Split("ABCDEFGHIJKLMNOPQRST", "") {
		entries = append(entries, name+"="+strings.Repeat("x", 4000))
	}

	if v := variablesOf(entries...); v.Values["SMALL"] != "1" || len(v.Withheld) != 4 {
		t.Errorf("withheld %q, want four of the large values", v.Withheld)
	}
}

func TestPathsInTheHomeAreListed(t *testing.T) {
	home := t.TempDir()
	if runtime.GOOS == "windows" {
		t.Skip("the test uses Unix paths")
	}
	if err := os.Mkdir(filepath.Join(home, "my data"), 0o700); err != nil {
		t.Fatal(err)
	}

	for value, want := range map[string]string{
		"~/data":                       "~/data",
		"~/my data":                    "~/my data",
		"-I~/include -L~/lib,-O2":      "~/include|~/lib",
		"/usr/lib:~/lib":               "~/lib",
		"file://~/a":                   "~/a",
		"~/p/../q":                     "~/p/../q",
		"~/p/data ~/p ~2/x /mnt~/data": "",
	} {
		shell := NewShell([]string{"HOME=" + home, "A=" + strings.ReplaceAll(value, "~", home)}, []string{home + "/p"})
		v := shell.Variables(func(string) bool { return false })
		if got := strings.ReplaceAll(strings.Join(v.Paths["A"], "|"), home, "~"); got != want || len(v.Values) != 1 {
			t.Errorf("%s has the paths %q and is sent as %q, want %q", value, got, v.Values, want)
		}
	}
}

func TestOnlyTheUsersPartOfAValueIsSent(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the test uses Unix paths")
	}

	v := variablesOf("PYTHONPATH=/home/ann/p/src:/opt/helpers", `NODE_OPTIONS=--trace-warnings --require "/My Code/ms-vscode.js-debug/boot.js" --inspect-publish-uid=http`)
	if v.Values["PYTHONPATH"] != "/home/ann/p/src" || v.Values["NODE_OPTIONS"] != "--trace-warnings" {
		t.Errorf("the task inherits %q", v.Values)
	}
}

func TestToolInTheUsersOwnDirectoryIsListed(t *testing.T) {
	conda, system := t.TempDir(), t.TempDir()
	for _, file := range []string{conda + "/conda-cc", system + "/g++"} {
		if err := os.WriteFile(file, nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}

	v := variablesOf("CONDA_PREFIX="+conda, "PATH="+conda+string(filepath.ListSeparator)+system, "CC=conda-cc -m64", "CXX=g++", "MODE=conda-cc")
	if len(v.Paths) != 1 || !slices.Equal(v.Paths["CC"], []string{"conda-cc"}) {
		t.Errorf("the worker must have %q, want only conda-cc for CC", v.Paths)
	}
}
