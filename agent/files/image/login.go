package image

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// findLogin returns the user's credentials for a repository, or authn.Anonymous if there are none.
// If the user's configuration refers to a credential helper that isn't installed, absent is its
// name. That isn't an error, because many images need no login.
//
// go-containerregistry reads podman's file only if Docker has none. findLogin checks both, because
// someone who uses both tools may be logged in with either.
func findLogin(ctx context.Context, repository name.Repository) (_ authn.Authenticator, absent string, _ error) {
	login, err := authn.Resolve(ctx, authn.DefaultKeychain, repository)
	absent = absentHelper(err)
	if absent == "" && (err != nil || login != authn.Anonymous) {
		return login, "", err
	}

	for _, file := range podmanFiles() {
		login, err := podmanLogin(file, repository)
		if err != nil || login != authn.Anonymous {
			return login, absent, err
		}
	}
	return authn.Anonymous, absent, nil
}

// helperNotFound matches the error for a credential helper that is not installed. The library keeps only its text.
var helperNotFound = text.MustCompile(`"(docker-credential-[^"]+)": executable file not found`)

// absentHelper returns the name of the credential helper that err reports as not installed, or "".
func absentHelper(err error) string {
	if err == nil {
		return ""
	}

	match := helperNotFound.FindStringSubmatch(err.Error())
	if match == nil {
		return ""
	}
	return match[1]
}

// configurationFile returns the credentials file that go-containerregistry reads, for use in
// messages.
func configurationFile() string {
	home, _ := os.UserHomeDir()
	docker := filepath.Join(cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join(home, ".docker")), "config.json")

	for _, file := range append([]string{docker}, podmanFiles()...) {
		if _, err := os.Stat(file); err == nil {
			return file
		}
	}
	return docker
}

// podmanFiles returns where podman login may have written, see containers-auth.json(5).
func podmanFiles() []string {
	if file := os.Getenv("REGISTRY_AUTH_FILE"); file != "" {
		return []string{file}
	}

	files := []string{filepath.Join("/run/containers", strconv.Itoa(os.Getuid()), "auth.json")}
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		files[0] = filepath.Join(dir, "containers", "auth.json")
	}

	if dir := os.Getenv("XDG_CONFIG_HOME"); dir != "" {
		return append(files, filepath.Join(dir, "containers", "auth.json"))
	}
	if home, err := os.UserHomeDir(); err == nil {
		return append(files, filepath.Join(home, ".config", "containers", "auth.json"))
	}
	return files
}

// nameInSettings returns the name that podman's files and certs.d use for a repository's registry.
func nameInSettings(repository name.Repository) string {
	if host := repository.RegistryStr(); host != name.DefaultRegistry {
		return host
	}
	return "docker.io"
}

// podmanLogin returns the credentials in a podman auth file that best match a repository. It tries
// the repository itself, then each parent namespace, and then the registry.
func podmanLogin(file string, repository name.Repository) (authn.Authenticator, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return authn.Anonymous, nil // most users have no such file
	}

	var logins struct {
		Auths map[string]authn.AuthConfig `json:"auths"`
	}
	if err := json.Unmarshal(b, &logins); err != nil {
		return nil, fmt.Errorf("%s: %w", file, text.JSONError(b, err, "the file"))
	}

	for key := nameInSettings(repository) + "/" + repository.RepositoryStr(); key != "."; key = path.Dir(key) {
		if login, found := logins.Auths[key]; found {
			return authn.FromConfig(login), nil
		}
	}
	return authn.Anonymous, nil
}
