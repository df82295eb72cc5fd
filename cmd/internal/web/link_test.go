package web

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func modulesOf(main string, more ...string) fstest.MapFS {
	all := fstest.MapFS{}
	for _, name := range entries {
		all[name] = &fstest.MapFile{}
	}
	all["main.js"].Data = []byte(main)
	for i := 0; i < len(more); i += 2 {
		all[more[i]] = &fstest.MapFile{Data: []byte(more[i+1])}
	}
	return all
}

func TestTheFolderCanBeLinked(t *testing.T) {
	if _, _, err := link(os.DirFS("static"), "./rest.js"); err != nil {
		t.Fatal(err)
	}
}

// A module that is loaded beside the linked ones would have its own copy of all that it imports, such as the user.
func TestALazyImportIsLinkedWhateverFollowsIt(t *testing.T) {
	for _, after := range []string{";", ".then(run);", ".catch(fail);"} {
		first, _, err := link(modulesOf(`import("./late.js")`+after+"\n", "late.js", ""), "./rest.js")
		if err != nil || !strings.Contains(first, `$load("late.js")`+after) {
			t.Errorf("%s: %v in\n%s", after, err, first)
		}
	}
}

func TestEachModuleIsLinkedOnceAfterItsImports(t *testing.T) {
	first, rest, err := link(modulesOf(
		"import { a as b } from \"./a.js\";\nconst page = /** @type {import(\"./c.js\").T} */ (import(\"./pages/late.js\"));\n",
		"a.js", "export const a = 1;\nexport async function f() {}\n",
		"pages/late.js", "import { a } from \"../a.js\";\nexport class Late {}\n",
	), "./rest.js")
	if err != nil {
		t.Fatal(err)
	}
	const wantFirst = `$modules["a.js"] = (() => {
const a = 1;
async function f() {}
return { a, f };
})();
$modules["main.js"] = (() => {
const { a: b } = $modules["a.js"];
const page = /** @type {import("./c.js").T} */ ($load("pages/late.js"));
return {  };
})();
`
	const wantRest = `export default ($modules, $load) => {
$modules["pages/late.js"] = (() => {
const { a } = $modules["a.js"];
class Late {}
return { Late };
})();
};
`
	if !strings.HasSuffix(first, wantFirst) || !strings.Contains(first, `import("./rest.js")`) || rest != wantRest {
		t.Errorf("the first script is\n%s\nand the second\n%s", first, rest)
	}
}

func TestTheLinkerRejectsWhatItCannotLink(t *testing.T) {
	for source, want := range map[string]string{
		`import { a } from "./none.js";`: "main.js: none.js: ",
		`import { a } from "./a.js";`:    "main.js: a.js: main.js: cycle of imports",
		`import * as a from "./a.js";`:   "expected import { … } from",
		`export let changes = 0;`:        "export before function, class or const",
		`export default 1;`:              "export before function, class or const",
	} {
		_, _, err := link(modulesOf(source, "a.js", `import { b } from "./main.js";`), "./rest.js")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", source, err, want)
		}
	}
}
