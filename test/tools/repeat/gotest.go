package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// passes is how often a process runs each test.
const passes = 2

// testName matches the lines of -test.list, except benchmarks and what TestMain prints.
var testName = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)\S*$`)

// listPackages returns the packages that match the patterns and have tests.
func listPackages(ctx context.Context, patterns []string) ([]testPackage, error) {
	const format = "{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}"

	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", append([]string{"list", "-f", format}, patterns...)...)
	cmd.Stderr = &stderr
	lines, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, bytes.TrimSpace(stderr.Bytes()))
	}

	var packages []testPackage
	for line := range strings.Lines(string(lines)) {
		if path, dir, ok := strings.Cut(strings.TrimSpace(line), " "); ok {
			packages = append(packages, testPackage{ImportPath: path, Dir: dir})
		}
	}

	if len(packages) == 0 {
		return nil, fmt.Errorf("%s has no tests; name packages as for go test", strings.Join(patterns, " "))
	}
	return packages, nil
}

// goTester builds test binaries with the go command, and starts them as go test does.
type goTester struct {
	binaries string // a directory
}

func (g goTester) compile(ctx context.Context, pkg testPackage) ([]string, outcome) {
	// Like go test, it leaves out the debug information, which takes long to link.
	result := g.execute(ctx, pkg, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-o", g.binary(pkg))
	if !result.failed {
		result = g.execute(ctx, pkg, g.binary(pkg), "-test.list=.")
	}

	result.command = "go test -list . " + pkg.ImportPath
	return testName.FindAllString(string(result.output), -1), result
}

func (g goTester) test(ctx context.Context, b batch, seed int64) outcome {
	pattern := "^(" + strings.Join(b.tests, "|") + ")$"
	result := g.execute(ctx, b.pkg, g.binary(b.pkg),
		"-test.paniconexit0",
		"-test.timeout=20m",
		fmt.Sprint("-test.count=", passes),
		fmt.Sprint("-test.shuffle=", seed),
		"-test.run="+pattern)

	result.command = fmt.Sprintf("go test %s -count=%d -shuffle=%d -run='%s'", b.pkg.ImportPath, passes, seed, pattern)
	return result
}

func (g goTester) binary(pkg testPackage) string {
	return filepath.Join(g.binaries, pkg.ImportPath, filepath.Base(pkg.Dir)+".test")
}

// execute runs a program in the directory of a package.
func (g goTester) execute(ctx context.Context, pkg testPackage, program string, args ...string) outcome {
	// With a pipe, a process that a test leaves behind would delay the end.
	file, err := os.CreateTemp(g.binaries, "output")
	if err != nil {
		return outcome{output: []byte(err.Error()), failed: true}
	}
	defer os.Remove(file.Name())
	defer file.Close()

	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = pkg.Dir
	cmd.Stdout = file
	cmd.Stderr = file
	runErr := cmd.Run()

	output, err := os.ReadFile(file.Name())
	if err != nil {
		return outcome{output: []byte(err.Error()), failed: true}
	}

	if runErr != nil {
		return outcome{output: fmt.Appendln(output, runErr), failed: true}
	}
	return outcome{output: output}
}
