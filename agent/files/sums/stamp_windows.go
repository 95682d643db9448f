package sums

import (
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

// basicInfo is FILE_BASIC_INFO.
type basicInfo struct {
	_                 [0]uint64 // for the alignment
	_, _              windows.Filetime
	modified, changed windows.Filetime
	_                 [2]uint32
}

func stampOf(path string) (stamp, error) {
	f, err := os.Open(path)
	if err != nil {
		return stamp{}, errors.Unwrap(err)
	}
	defer f.Close()

	var id windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &id); err != nil {
		return stamp{}, err
	}

	var times basicInfo
	err = windows.GetFileInformationByHandleEx(windows.Handle(f.Fd()), windows.FileBasicInfo, (*byte)(unsafe.Pointer(&times)), uint32(unsafe.Sizeof(times)))
	if times.changed == (windows.Filetime{}) { // FAT has no change time
		times.changed = times.modified
	}

	return stamp{
		Size:     int64(id.FileSizeHigh)<<32 | int64(id.FileSizeLow),
		Modified: times.modified.Nanoseconds(),
		Changed:  times.changed.Nanoseconds(),
		Device:   uint64(id.VolumeSerialNumber),
		Inode:    uint64(id.FileIndexHigh)<<32 | uint64(id.FileIndexLow),
	}, err
}
