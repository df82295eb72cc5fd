package link

import "net/http"

func (w *Worker) hello() hello {
	w.mu.Lock()
	defer w.mu.Unlock()
	return hello{Name: w.cfg.Name, Admission: w.admission, Incarnation: w.cfg.Incarnation, Process: w.process}
}

func (w *Worker) credentials() http.Header {
	who := w.hello()
	if w.cfg.Origin != nil {
		who.Origin = w.cfg.Origin()
	}
	return http.Header{"Authorization": {"Bearer " + string(w.cfg.Key)}, headerHello: {string(marshal(who))}}
}
