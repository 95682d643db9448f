package cmdflag

import "errors"

// SizeLimitValue is a number of bytes for which 0 is a valid choice. A negative value means that it is unset.
type SizeLimitValue int64

func (v *SizeLimitValue) String() string {
	if *v < 0 {
		return ""
	}
	return (*SizeValue)(v).String()
}

func (v *SizeLimitValue) Set(s string) error {
	var size SizeValue
	if err := size.Set(s); err != nil {
		return err
	}
	if size < 0 {
		return errors.New("expected 0 or more bytes, such as 500MiB or 20GiB")
	}

	*v = SizeLimitValue(size)
	return nil
}
