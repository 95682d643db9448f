package tasks

import "maps"

// SetVariables adds the variables in plain to t.Env and those in secret to t.SecretEnv, replacing
// any with the same names. A variable that was secret stays secret. Other copies of t are not
// affected.
func (t *Task) SetVariables(plain, secret map[string]string) {
	if len(plain) == 0 && len(secret) == 0 {
		return
	}

	env := map[string]string{}
	maps.Copy(env, t.Env)
	maps.Copy(env, t.SecretEnv)
	maps.Copy(env, plain)
	maps.Copy(env, secret)

	secretEnv := map[string]string{}
	maps.Copy(secretEnv, t.SecretEnv)
	maps.Copy(secretEnv, secret)
	for name := range secretEnv {
		secretEnv[name] = env[name]
		delete(env, name)
	}

	t.Env = env
	if len(secretEnv) > 0 {
		t.SecretEnv = secretEnv
	}
}
