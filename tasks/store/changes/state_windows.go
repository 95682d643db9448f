package changes

import (
	"fmt"
	"hash/maphash"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

func systemStateOf(info fs.FileInfo) state {
	return state{flags: info.Sys().(*syscall.Win32FileAttributeData).FileAttributes}
}

// addAttributes adds the file's identity, link count and access rights to sum, because a directory
// listing doesn't include them.
func addAttributes(sum *maphash.Hash, f *os.File, _ []byte) error {
	handle := windows.Handle(f.Fd())

	var info windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(handle, &info); err != nil {
		return err
	}
	fmt.Fprint(sum, info.FileIndexHigh, info.FileIndexLow, info.NumberOfLinks)

	// An error means that the file system has no access rights.
	if rights, err := windows.GetSecurityInfo(handle, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION); err == nil {
		sum.WriteString(rights.String())
	}
	return nil
}
