package httpapi_test

func (m *member) GiveUp(name string) { m.called("give up %s", name) }
