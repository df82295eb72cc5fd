package recording

// Plain returns the decompressed content of a part.
func (p *Part) Plain() (all []byte, err error) {
	for _, f := range p.frames {
		body, err := f.body()
		if err != nil {
			return nil, err
		}
		all = append(all, body...)
	}
	return all, nil
}
