package secret

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"testing"
)

func TestSignatureOfKnownCertificateIsCheckedOnce(t *testing.T) {
	s := New()
	_, key, _ := ed25519.GenerateKey(rand.Reader)
	cert, err := s.certificate(key, nil)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}

	first, err := s.verify(leaf)
	if err != nil || !first.Submit {
		t.Fatalf("verify = %+v, %v; want a master", first, err)
	}
	if _, err := New().verify(leaf); !errors.Is(err, ErrStranger) {
		t.Errorf("another secret answers %v, want %v", err, ErrStranger)
	}

	s.authorities = func() [2]authority { panic("the signature is checked again") }
	if again, err := s.verify(leaf); again != first || err != nil {
		t.Errorf("verify = %+v, %v the second time; want %+v", again, err, first)
	}
}
