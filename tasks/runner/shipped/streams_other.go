//go:build !linux

package shipped

import "os"

func takeStreams() (in, out *os.File, err error) { return nil, nil, os.ErrInvalid } // only programs for linux are shipped
