package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
)

// postgresBin is where Debian's package postgresql-15 installs its programs.
const postgresBin = "/usr/lib/postgresql/15/bin"

// postgres is a database server with default settings, which listens only on a Unix socket in its private directory.
type postgres struct {
	dir    string
	runner []string // the command that switches to the server's user, if necessary
}

func startPostgres(ctx context.Context) (*postgres, error) {
	if _, err := os.Stat(postgresBin); err != nil {
		return nil, fmt.Errorf("%w; hint: install it with: apt-get install postgresql-15", err)
	}

	dir, err := os.MkdirTemp(tempDir, "postgres-")
	if err != nil {
		return nil, err
	}
	p := &postgres{dir: dir}

	// PostgreSQL refuses to run as root.
	if os.Geteuid() == 0 {
		p.runner = []string{"runuser", "-u", "postgres", "--"}
		if err := giveTo("postgres", dir); err != nil {
			return nil, err
		}
	}

	if err := p.run(ctx, "initdb", "--auth=trust", "--username=bench", "--locale=C"); err != nil {
		return nil, err
	}

	// An interrupted pg_ctl could leave the server running, so the start isn't cancelled.
	options := fmt.Sprintf("-c listen_addresses='' -k '%s'", dir)
	logFile := filepath.Join(dir, "log")
	if err := p.run(context.WithoutCancel(ctx), "pg_ctl", "start", "--wait", "-o", options, "-l", logFile); err != nil {
		text, readErr := os.ReadFile(logFile)
		return nil, fmt.Errorf("%w\n%s", errors.Join(err, readErr), text)
	}
	return p, nil
}

func giveTo(name, dir string) error {
	u, err := user.Lookup(name)
	if err != nil {
		return err
	}

	uid, err := strconv.Atoi(u.Uid)
	if err != nil {
		return fmt.Errorf("user %s: %w", name, err)
	}
	return os.Chown(dir, uid, -1)
}

// run runs one of PostgreSQL's programs on the server's data directory.
func (p *postgres) run(ctx context.Context, program string, args ...string) error {
	argv := append(p.runner, filepath.Join(postgresBin, program), "-D", filepath.Join(p.dir, "data"))
	cmd := exec.CommandContext(ctx, argv[0], append(argv[1:], args...)...)
	cmd.Dir = p.dir

	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", program, err, out)
	}
	return nil
}

func (p *postgres) connString() string {
	return fmt.Sprintf("host='%s' user=bench dbname=postgres", p.dir)
}

// stop ends the server and removes its files.
func (p *postgres) stop() {
	err := p.run(context.Background(), "pg_ctl", "stop", "--wait", "--mode=immediate")
	if err := errors.Join(err, os.RemoveAll(p.dir)); err != nil {
		log.Printf("stop PostgreSQL: %v", err)
	}
}
