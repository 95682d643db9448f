package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

const fileBytes = 256 << 20

// Tasks of these pairs run as the user of the bench, so that an output can be a link to its file.
var openFiles, securedFiles = scagentPair(spec{OwnUser: true}, false), scagentPair(spec{OwnUser: true}, true)

// fileRow measures one file on its way to a task ("in") or back ("out"). For "in", the time includes
// the upload to the master, because rsync and scp also begin with a file that they have not read.
func fileRow(way string) row {
	agents := func(p *pair) func(context.Context) (float64, error) {
		return withFile(func(ctx context.Context, path string) error {
			_, err := p.ask(ctx, order{What: way, File: path})
			return err
		})
	}
	return row{name: "file-" + way, what: "a file of 256 MiB, " + way, unit: "MB/s", parties: []party{
		{"scagent, secured", agents(securedFiles)}, {"scagent, open", agents(openFiles)},
		{"rsync over ssh", withFile(overSSH(way, func(config string) []string { return []string{"rsync", "-e", "ssh -F " + config} }))},
		{"scp", withFile(overSSH(way, func(config string) []string { return []string{"scp", "-q", "-F", config} }))},
	}}
}

// withFile returns a function that measures the transfer of a file with new contents.
func withFile(transfer func(ctx context.Context, path string) error) func(context.Context) (float64, error) {
	started := false
	return func(ctx context.Context) (float64, error) {
		path := filepath.Join(tempDir, "file")
		defer os.Remove(path + ".copy")
		defer os.Remove(path)
		if !started { // the start of agents and servers does not count
			if err := errors.Join(randomFile(path, 1), transfer(ctx, path)); err != nil {
				return 0, err
			}
			started = true
		}
		if err := randomFile(path, fileBytes); err != nil {
			return 0, err
		}
		start := time.Now()
		err := transfer(ctx, path)
		return fileBytes / 1e6 / time.Since(start).Seconds(), err
	}
}

// randomFile makes a file, and writes it to the disk.
func randomFile(path string, size int64) error {
	os.Remove(path)
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.CopyN(f, rand.Reader, size)
	return errors.Join(err, f.Sync(), f.Close())
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// transferFile runs a task that gets o.File as its input, or returns it as its output.
func transferFile(ctx context.Context, a *agent.Agent, o order) error {
	t := tasks.Task{Kind: tasks.Command, Argv: []string{"ln", o.File, "out"}, Outputs: []string{"out"}}
	if o.What == "in" {
		f, err := os.Open(o.File)
		if err != nil {
			return err
		}
		defer f.Close()
		hash, size, err := a.PutBlob(ctx, f)
		if err != nil {
			return err
		}
		defer a.DropBlob(hash)
		t = tasks.Task{Kind: tasks.Command, Argv: []string{"true"}, Inputs: []tasks.Input{{Name: "in", Content: tasks.Content{Blob: hash, Size: size}}}}
	}
	run, err := a.Submit(ctx, tasks.Submission{Task: t, Options: tasks.DefaultOptions()})
	if err != nil {
		return err
	}
	rs, err := run.Wait(ctx)
	if err != nil {
		return err
	}
	st, err := os.Stat(o.File)
	if err = errors.Join(err, rs[0].Err()); err == nil && o.What == "out" && (len(rs[0].Outputs) != 1 || rs[0].Outputs[0].Len() != st.Size()) {
		return fmt.Errorf("the file did not come back: %s", rs[0].Text)
	}
	return err
}

// overSSH returns a transfer by a program that takes a source and a destination.
func overSSH(way string, program func(config string) []string) func(context.Context, string) error {
	return func(ctx context.Context, path string) error {
		config, err := sshConfig()
		if err != nil {
			return err
		}
		argv := append(program(config), path, "bench:"+path+".copy")
		if way == "out" {
			argv = append(program(config), "bench:"+path, path+".copy")
		}
		os.Remove(path + ".copy")
		if out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%q: %w: %s", argv, err, out)
		}
		return nil
	}
}

// sshConfig starts an sshd on loopback that accepts only a new key. It returns a configuration of
// ssh for the host "bench". The connection stays open, as the link between agents does.
var sshConfig = sync.OnceValues(func() (string, error) {
	dir := filepath.Join(tempDir, "ssh")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	port := l.Addr().(*net.TCPAddr).Port
	l.Close()
	if err := writeSSHFiles(dir, "127.0.0.1", port); err != nil {
		return "", err
	}
	argv := []string{"/usr/sbin/sshd", "-D", "-e", "-o", "LogLevel=ERROR", "-f", dir + "/sshd"}
	if os.Geteuid() == 0 { // root's sshd needs /run/sshd, which it gets in a mount namespace of its own
		argv = append([]string{"unshare", "--mount", "sh", "-c", `mount -t tmpfs tmpfs /run && mkdir /run/sshd && exec "$@"`, "sh"}, argv...)
	}
	sshd := exec.Command(argv[0], argv[1:]...)
	sshd.Stderr = os.Stderr
	if err := sshd.Start(); err != nil {
		return "", err
	}
	atEnd(func() {
		exec.Command("ssh", "-F", dir+"/ssh", "-O", "exit", "bench").Run() // an error means that there is no connection
		sshd.Process.Kill()
		sshd.Wait()
	})
	return dir + "/ssh", nil
})

// writeSSHFiles makes the directory dir with a new key, the configuration "sshd" of a server at an
// address, and the configuration "ssh" of its client. Sessions have dir as their home.
func writeSSHFiles(dir, host string, port int) error {
	server := fmt.Sprintf("ListenAddress %s:%d\nHostKey %s/key\nAuthorizedKeysFile %[3]s/key.pub\nPidFile none\nStrictModes no\n"+
		"AuthenticationMethods publickey\nSubsystem sftp internal-sftp\nMaxSessions 64\nSetEnv HOME=%[3]s\n", host, port, dir)
	client := fmt.Sprintf("Host bench\nHostName %s\nPort %d\nIdentityFile %s/key\nIdentitiesOnly yes\nBatchMode yes\nConnectionAttempts 10\n"+
		"UserKnownHostsFile %[3]s/known\nStrictHostKeyChecking accept-new\nLogLevel ERROR\nCiphers aes128-gcm@openssh.com\n"+
		"ControlMaster auto\nControlPath %[3]s/control\nControlPersist 60\n", host, port, dir)

	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(dir+"/sshd", []byte(server), 0o600); err != nil {
		return err
	}
	if err := os.WriteFile(dir+"/ssh", []byte(client), 0o600); err != nil {
		return err
	}
	return runQuietly(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", dir+"/key"))
}
