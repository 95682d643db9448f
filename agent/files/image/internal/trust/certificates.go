package trust

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
)

// CertificateDir returns the directory in which a user without root can put the certificates for a registry.
func (h Host) CertificateDir(registry string) string { return h.certificateDirs(registry)[0] }

// certificateDirs returns the directories that may hold certificates for a registry, with the
// user's own first. There is always at least one.
func (h Host) certificateDirs(registry string) []string {
	if runtime.GOOS == "windows" {
		registry = strings.ReplaceAll(registry, ":", "")
	}

	var dirs []string
	for _, tool := range slices.Concat(h.podmanUserDirs(), h.dockerDirs()) {
		if tool != "" {
			dirs = append(dirs, below(tool, "certs.d/"+registry))
		}
	}
	return append(dirs, below(h.system, "containers/certs.d/"+registry))
}

// readCertificates adds the authorities (*.crt) and the client certificates (*.cert with *.key) of a directory.
func (s *Settings) readCertificates(dir string) {
	for _, file := range s.list(dir, ".crt") {
		s.decode(file, s.addAuthority)
	}

	for _, file := range s.list(dir, ".cert") {
		keyFile := strings.TrimSuffix(file, ".cert") + ".key"
		s.decode(file, func(certificate []byte) error { return s.addClient(certificate, keyFile) })
	}
}

func (s *Settings) addAuthority(pem []byte) error {
	if valid := x509.NewCertPool().AppendCertsFromPEM(pem); !valid {
		return errors.New("it contains no PEM certificate")
	}

	s.authorities = append(s.authorities, pem)
	return nil
}

func (s *Settings) addClient(certificate []byte, keyFile string) error {
	key, err := os.ReadFile(keyFile)
	if err != nil {
		return err
	}

	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return err
	}
	s.clients = append(s.clients, pair)
	return nil
}

// DropCredentials removes the client certificates.
func (s *Settings) DropCredentials() { s.clients = nil }

// TLS returns a copy of base with the settings applied. base may be nil.
func (s *Settings) TLS(base *tls.Config) *tls.Config {
	config := &tls.Config{}
	if base != nil {
		config = base.Clone()
	}

	config.InsecureSkipVerify = config.InsecureSkipVerify || s.Insecure
	config.Certificates = slices.Concat(config.Certificates, s.clients)
	if len(s.authorities) == 0 {
		return config
	}

	config.RootCAs = copyOfRoots(config.RootCAs)
	for _, pem := range s.authorities {
		config.RootCAs.AppendCertsFromPEM(pem)
	}
	return config
}

// copyOfRoots returns a copy of roots, or of the system's pool if roots is nil.
func copyOfRoots(roots *x509.CertPool) *x509.CertPool {
	if roots != nil {
		return roots.Clone()
	}
	if system, err := x509.SystemCertPool(); err == nil {
		return system
	}
	return x509.NewCertPool()
}
