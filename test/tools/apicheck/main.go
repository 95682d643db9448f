// Apicheck compares the exported API of two checkouts with apidiff. It fails in two cases:
//
//   - An importable package, or a type that it exposes, has changed incompatibly (changes.go).
//   - A new importable package could be internal (placement.go).
//
// Usage:
//
//	apicheck [-v] [-stable-only] OLD NEW
//
// Releases up to 7 have promised only the stable packages, so a comparison with them needs -stable-only.
// test/lint/apicheck.sh runs the program against a release.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"
	"os"
)

type options struct {
	verbose    bool
	stableOnly bool
}

func main() {
	log.SetFlags(0)

	var opts options
	flag.BoolVar(&opts.verbose, "v", false, "also print the incompatible changes that are allowed")
	flag.BoolVar(&opts.stableOnly, "stable-only", false, "check only the stable packages, and allow any new package")
	flag.Parse()
	if flag.NArg() != 2 {
		log.Fatal("usage: apicheck [-v] [-stable-only] OLD NEW")
	}

	passed, err := check(os.Stdout, flag.Arg(0), flag.Arg(1), opts)
	if err != nil {
		log.Fatal(err)
	}
	if !passed {
		os.Exit(1)
	}
}

// check compares two checkouts, and prints its findings.
func check(out io.Writer, oldDir, newDir string, opts options) (passed bool, err error) {
	before, err := load(oldDir)
	if err != nil {
		return false, err
	}
	after, err := load(newDir)
	if err != nil {
		return false, err
	}

	promised := stable
	var misplaced []move
	if !opts.stableOnly {
		imports, err := readImports(os.DirFS(newDir))
		if err != nil {
			return false, fmt.Errorf("read the imports of %s: %w", newDir, err)
		}

		promised = importable(before)
		misplaced = couldBeInternal(promised, importable(after), imports)
	}
	changes := compare(before, after, promised)

	if opts.verbose {
		for _, message := range changes.allowed {
			fmt.Fprintln(out, "allowed", message)
		}
	}
	for _, message := range changes.broken {
		fmt.Fprintln(out, "BROKEN", message)
	}
	for _, m := range misplaced {
		fmt.Fprintf(out, "MISPLACED the new package %s could be internal; move it to %s\n", m.from, m.to)
	}
	fmt.Fprintf(out, "compatible changes: %d; incompatible but allowed: %d; broken: %d; misplaced packages: %d\n",
		changes.compatible, len(changes.allowed), len(changes.broken), len(misplaced))

	return len(changes.broken) == 0 && len(misplaced) == 0, nil
}
