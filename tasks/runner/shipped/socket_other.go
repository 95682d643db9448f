//go:build !linux

package shipped

import (
	"errors"
	"net"
	"os"
)

func socketPair() (net.Conn, *os.File, error) {
	return nil, nil, errors.New("shipped programs need linux")
}
