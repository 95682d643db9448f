package environment

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// A setup downloads packages, so it inherits the worker's proxy and certificate variables. They
// affect only how a download is made, so they aren't part of the key.
var (
	proxyVariables = []string{
		"https_proxy", "http_proxy", "ftp_proxy", "all_proxy", "no_proxy",
		"HTTPS_PROXY", "HTTP_PROXY", "FTP_PROXY", "ALL_PROXY", "NO_PROXY",
	}
	certificateVariables = []string{
		"SSL_CERT_FILE", "SSL_CERT_DIR", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "PIP_CERT", "CONDA_SSL_VERIFY",
		"NODE_EXTRA_CA_CERTS", "NPM_CONFIG_CAFILE", "npm_config_cafile", "GIT_SSL_CAINFO", "GIT_SSL_CAPATH", "CARGO_HTTP_CAINFO",
	}
)

// networkVariables returns the agent's proxy and certificate variables, except for values that
// submitters shouldn't see, such as a proxy address with credentials.
func networkVariables() map[string]string {
	env := map[string]string{}
	for _, name := range proxyVariables {
		if value := os.Getenv(name); value != "" && !hasLogin(value) {
			env[name] = value
		}
	}

	for _, name := range certificateVariables {
		if value := os.Getenv(name); filepath.IsAbs(value) {
			env[name] = value
		}
	}
	return env
}

// hasLogin reports whether a proxy address includes credentials. A user name without a password
// counts too, since it may be a token. It avoids url.Parse, which rejects or misreads addresses
// that programs accept, such as user:password@host.
func hasLogin(proxy string) bool { return strings.Contains(proxy, "@") }

// setupWork returns a copy of r.work that also includes the agent's proxy and certificate
// variables.
func (r *recipe) setupWork(ctx context.Context) *workdir.Config {
	env := networkVariables()
	if r.image != nil {
		env = r.image.usableVariables(ctx, env, r.attempt.Task.Mounts)
	}

	maps.DeleteFunc(env, func(name, _ string) bool { return workdir.HasVariable(r.work.Env, name) })
	maps.Copy(env, r.work.Env)

	work := *r.work
	work.Env = env
	return &work
}

// usableVariables filters the worker's variables for use inside the image. It drops variables that
// the image sets itself, and variables whose value is a path that is neither in the image nor in
// one of the mounts.
func (img *image) usableVariables(ctx context.Context, ofWorker map[string]string, mounts []tasks.Mount) map[string]string {
	if len(ofWorker) == 0 {
		return ofWorker
	}

	seen := &imageWithMounts{ctx: ctx, image: img, mounts: mounts}

	env := maps.Clone(ofWorker)
	maps.DeleteFunc(env, func(name, value string) bool { return seen.Sets(name) || !workdir.IsUsableValue(value, seen.HasPath) })
	return env
}

// imageWithMounts is an image as one attempt sees it. It implements workdir.Image.
type imageWithMounts struct {
	ctx    context.Context
	image  *image
	mounts []tasks.Mount
}

func (i *imageWithMounts) Sets(variable string) bool {
	return workdir.HasVariable(variablesByName(i.image.variant.Env), variable)
}

func (i *imageWithMounts) HasPath(path string) bool {
	return isMounted(i.mounts, path) || i.image.hasPath(i.ctx, path)
}

func variablesByName(entries []string) map[string]string {
	env := map[string]string{}
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	return env
}

// isMounted reports whether a path in an image is inside one of the mounts.
func isMounted(mounts []tasks.Mount, path string) bool {
	return slices.ContainsFunc(mounts, func(m tasks.Mount) bool {
		below, err := filepath.Rel(m.Path, path)
		return err == nil && filepath.IsLocal(below)
	})
}

// hasPath reports whether the image has a file, a directory or a link at an absolute path.
func (img *image) hasPath(ctx context.Context, path string) bool {
	if img.View != nil {
		return img.View.Has(ctx, path)
	}

	for _, layer := range slices.Backward(img.Layers()) {
		root, err := os.OpenRoot(layer)
		if err != nil {
			return false
		}

		st, err := root.Lstat("." + path)
		root.Close()
		if err == nil {
			isWhiteout := st.Mode()&os.ModeCharDevice != 0
			return !isWhiteout
		}
	}
	return false
}

// lacksNetwork matches the messages of installers that cannot reach their index.
var lacksNetwork = text.MustCompile(`(?i)could(n't| not) (resolve|connect)|failed to (connect|establish)|name resolution|no such host|dns error|` +
	`network is unreachable|connection (refused|reset|failed)|timed out|i/o timeout|ENOTFOUND|EAI_AGAIN|ETIMEDOUT|ECONNREFUSED|ENETUNREACH`)

// proxyAdvice returns advice if a setup, run with the variables env, seems to have failed because
// the worker's proxy was withheld from it. Otherwise it returns "".
func proxyAdvice(env []string, output []byte) string {
	given := variablesByName(env)
	for _, name := range proxyVariables {
		isWithheld := hasLogin(os.Getenv(name)) && !workdir.HasVariable(given, name)
		if isWithheld && lacksNetwork.Match(output) {
			return "note: the worker's proxy isn't passed to setups because it includes a login; hint: pass it with: scagent agent -task-env " + name
		}
	}
	return ""
}
