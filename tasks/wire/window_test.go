package wire

func (r *recorder) Widen(_ *Link, k Key, size uint32) { r.add("widen %v %d", k, size) }
