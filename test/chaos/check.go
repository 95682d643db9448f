//go:build linux

package main

import (
	"io"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/test/check/verify"
)

// check compares the histories in the directory of a finished run, and the files of the truth, with the
// invariants. All tasks must have ended.
func check(dir string, truth ...string) (*verify.Report, error) {
	histories, err := filepath.Glob(filepath.Join(dir, "history-*.jsonl"))
	if err != nil {
		return nil, err
	}
	cfg := verify.DefaultConfig()
	cfg.Settle = 0
	return verify.Check(cfg, sources(histories...), sources(truth...))
}

func sources(paths ...string) (list []verify.Source) {
	for _, path := range paths {
		list = append(list, verify.Source{Name: path, Open: func() (io.ReadCloser, error) { return os.Open(path) }})
	}
	return list
}
