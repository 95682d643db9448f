package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"
)

// networkRows are the rows with two hosts. Each party is a shell script, as a user would type it; see hostPair.run.
func networkRows() []row {
	narrowList := taskList{pair: narrowPair, tasks: 12, fileBytes: 11 << 20, work: time.Second, ideal: 14 * time.Second}
	farList := taskList{pair: farPair, tasks: 200, fileBytes: 100 << 10, work: time.Second / 10, ideal: 5 * time.Second}

	return []row{
		narrowList.row("N1", "100 Mbit/s, 1 slot: 12 tasks with 1 s of input, 1 s of work and 1 s of result"),
		farList.row("N2", "round trip of 50 ms, 4 slots: 200 tasks of 0.1 s with 100 KiB each way"),
		trafficRow("N3", "a log of 28 MB", sending{create: writeLog}),
		trafficRow("N4", "a directory of 3,000 files again, one changed", sending{create: writeDirectory, changed: "input/1"}),
		trafficRow("N5", "a file of 60 MB again, a line appended", sending{create: writeLargeFile, changed: "input"}),
		tripRow(),
	}
}

// inNewDirectory calls measure with an empty directory of the submitter. The worker's directory for it is empty too.
func inNewDirectory(pair func() (*hostPair, error), measure func(p *hostPair, dir string) (float64, error)) (float64, error) {
	p, err := pair()
	if err != nil {
		return 0, err
	}

	dir, err := os.MkdirTemp(p.dir, "files-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)

	if err := os.Mkdir(remoteDir(dir), 0o700); err != nil {
		return 0, err
	}
	defer os.RemoveAll(remoteDir(dir))

	return measure(p, dir)
}

// taskList is a list of tasks, each of which sleeps and turns its input NAME.in into the result NAME.in.out.
type taskList struct {
	pair      func() (*hostPair, error)
	tasks     int
	fileBytes int64
	work      time.Duration
	ideal     time.Duration // of the whole list, if only the first input and the last result make a slot wait
}

func (l taskList) row(name, what string) row {
	// The result differs from the input, so that no party can save its transfer.
	task := fmt.Sprintf("sleep %g; tr a b <{} >{}.out", l.work.Seconds())

	scagent := fmt.Sprintf(`$SCAGENT map -in {} -out {}.out -- sh -c '%s' ::: *.in`, task)
	parallel := fmt.Sprintf(`parallel --ssh "$SSH" -S $SLOTS/bench --workdir $REMOTE --transferfile {} --return {}.out '%s' ::: *.in`, task)
	rsync := fmt.Sprintf(`rsync -az -e "$SSH" ./ bench:$REMOTE
		$SSH bench "cd $REMOTE && ls *.in | xargs -P $SLOTS -I {} sh -c '%s'"
		rsync -az -e "$SSH" "bench:$REMOTE/*.out" .`, task)

	return row{name: name, what: what, unit: "% ideal", parties: []party{
		{"scagent map", l.rate(scagent)},
		{"rsync -z, xargs, rsync -z", l.rate(rsync)},
		{"GNU parallel", l.rate(parallel)},
	}}
}

// rate measures a script that runs the list, in percent of the ideal rate.
func (l taskList) rate(script string) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		return inNewDirectory(l.pair, func(p *hostPair, dir string) (float64, error) {
			input := func(i int) string { return filepath.Join(dir, fmt.Sprintf("%d.in", i)) }
			for i := range l.tasks {
				if err := randomFile(input(i), l.fileBytes); err != nil {
					return 0, err
				}
			}

			began := time.Now()
			if err := p.run(ctx, dir, script); err != nil {
				return 0, err
			}
			took := time.Since(began)

			for i := range l.tasks {
				if err := checkSize(input(i)+".out", l.fileBytes); err != nil {
					return 0, err
				}
			}
			return 100 * l.ideal.Seconds() / took.Seconds(), nil
		})
	}
}

// checkSize returns an error unless a result has arrived whole.
func checkSize(path string, want int64) error {
	st, err := os.Stat(path)
	if err != nil {
		return err
	}
	if st.Size() != want {
		return fmt.Errorf("%s has %d bytes; want %d", path, st.Size(), want)
	}
	return nil
}

// sending is a file or directory, called "input", that travels to the worker.
type sending struct {
	create  func(path string) (size int64, err error)
	changed string // if not empty, the input travels twice, and this file gets another line in between
}

func trafficRow(name, what string, s sending) row {
	return row{name: name, what: "100 Mbit/s: " + what + "; bytes on the link", unit: "% size", less: true, parties: []party{
		{"scagent submit", s.traffic(`$SCAGENT submit -in input true`)},
		{"rsync -z", s.traffic(`rsync -az -e "$SSH" input bench:$REMOTE`)},
		{"GNU parallel", s.traffic(`parallel --ssh "$SSH" -S 1/bench --workdir $REMOTE --transferfile {} test -e ::: input`)},
	}}
}

// traffic measures the bytes of the last run of a script, in percent of the size of the input.
func (s sending) traffic(script string) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		return inNewDirectory(narrowPair, func(p *hostPair, dir string) (float64, error) {
			size, err := s.create(filepath.Join(dir, "input"))
			if err != nil {
				return 0, err
			}
			if s.changed != "" {
				if err := p.run(ctx, dir, script+"; echo more >>"+s.changed); err != nil {
					return 0, err
				}
			}

			before, err := p.traffic()
			if err != nil {
				return 0, err
			}
			if err := p.run(ctx, dir, script); err != nil {
				return 0, err
			}
			after, err := p.traffic()
			return 100 * float64(after-before) / float64(size), err
		})
	}
}

// writeLog makes the log of a web server, with new contents each time.
func writeLog(path string) (int64, error) {
	var log bytes.Buffer
	for i := range 400_000 {
		fmt.Fprintf(&log, "2026-03-01T10:%02d:%02d 10.0.%d.%d GET /items/%d 200 %d \"Mozilla/5.0\"\n",
			i/60%60, i%60, rand.N(9), rand.N(255), rand.N(100_000), rand.N(9000))
	}
	return int64(log.Len()), os.WriteFile(path, log.Bytes(), 0o644)
}

func writeDirectory(path string) (int64, error) {
	const (
		files = 3000
		size  = 10_000
	)

	if err := os.Mkdir(path, 0o755); err != nil {
		return 0, err
	}
	for i := range files {
		if err := os.WriteFile(filepath.Join(path, fmt.Sprint(i)), randomBytes(size), 0o644); err != nil {
			return 0, err
		}
	}
	return files * size, nil
}

func writeLargeFile(path string) (int64, error) {
	const size = 60_000_000
	return size, randomFile(path, size)
}

// tripRow measures the whole way of a file: from the user's directory to a task, and back.
func tripRow() row {
	// The task changes the file, so that no party has the result already.
	const task = "mv input result && echo >>result"

	return row{name: "file-trip", what: "a file of 256 MiB to a task and back, by commands, on a fast link", unit: "MB/s", parties: []party{
		{"scagent submit", tripRate(`$SCAGENT submit -in input -out result -- sh -c '` + task + `'`)},
		{"scp", tripRate(`$SCP input bench:$REMOTE
			$SSH bench "cd $REMOTE && ` + task + `"
			$SCP bench:$REMOTE/result .`)},
		{"rsync over ssh", tripRate(`rsync -e "$SSH" input bench:$REMOTE
			$SSH bench "cd $REMOTE && ` + task + `"
			rsync -e "$SSH" bench:$REMOTE/result .`)},
	}}
}

// tripRate measures the bytes of both directions for each second.
func tripRate(script string) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		return inNewDirectory(fastPair, func(p *hostPair, dir string) (float64, error) {
			if err := randomFile(filepath.Join(dir, "input"), fileBytes); err != nil {
				return 0, err
			}

			began := time.Now()
			if err := p.run(ctx, dir, script); err != nil {
				return 0, err
			}
			rate := 2 * fileBytes / 1e6 / time.Since(began).Seconds()

			return rate, checkSize(filepath.Join(dir, "result"), fileBytes+1)
		})
	}
}
