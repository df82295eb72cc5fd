package pod

// object is a JSON object. A pod template stays one, so that it keeps the fields of any release of Kubernetes.
type object = map[string]any

// child returns the object at a path, and creates it if it is missing. A value of another type stays, for Kubernetes to
// refuse.
func child(o object, path ...string) object {
	for _, key := range path {
		setDefault(o, key, object{})
		o, _ = o[key].(object)
		if o == nil {
			return object{}
		}
	}
	return o
}

// children returns the objects in a list.
func children(o object, key string) (all []object) {
	list, _ := o[key].([]any)
	for _, element := range list {
		if inner, ok := element.(object); ok {
			all = append(all, inner)
		}
	}
	return all
}

// add appends to a list, which may be missing.
func add(o object, key string, element object) {
	list, _ := o[key].([]any)
	o[key] = append(list, element)
}

func setDefault(o object, key string, value any) {
	if o[key] == nil || o[key] == "" {
		o[key] = value
	}
}
