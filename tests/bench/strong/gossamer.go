package main

// Gossamer by HTTP. A version is an entity tag.
type gossamer struct{ connection }

func (g *gossamer) get(key string) (string, error) {
	answer, err := g.request("GET", "/v1/kv/"+*space+"/"+key, "", "")
	if err == nil && answer.status != 200 && answer.status != 404 {
		err = answer.unexpected()
	}
	if answer.status == 404 {
		return "", err
	}
	return answer.etag, err
}

func (g *gossamer) cas(key, version, value string) (string, error) {
	condition := "If-Match: " + version + "\r\n"
	if version == "" {
		condition = "If-None-Match: *\r\n"
	}
	answer, err := g.request("PUT", "/v1/kv/"+*space+"/"+key, condition, value)
	if err == nil && answer.status/100 != 2 {
		err = answer.unexpected()
	}
	return answer.etag, err
}

func (g *gossamer) put(key, value string) error {
	answer, err := g.request("PUT", "/v1/kv/"+*space+"/"+key, "", value)
	if err == nil && answer.status/100 != 2 {
		err = answer.unexpected()
	}
	return err
}

func (g *gossamer) lock(name string) (func() error, error) {
	path := "/v1/locks/" + *space + "/locks/" + name // beside the values
	answer, err := g.request("POST", path+"?ttl=60s", "", "")
	if err == nil && answer.status != 201 {
		err = answer.unexpected()
	}
	return func() error {
		answer, err := g.request("DELETE", path+"?token="+field(answer.body, "token"), "", "")
		if err == nil && answer.status != 204 {
			err = answer.unexpected()
		}
		return err
	}, err
}
