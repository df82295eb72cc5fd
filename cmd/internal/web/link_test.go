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
		if err != nil || !strings.Contains(first, `$load(3)`+after) {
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
	const wantFirst = `$modules[3] = (() => {
const a = 1;
async function f() {}
return { a, f };
})();
$modules[5] = (() => {
const { a: b } = $modules[3];
const page = ($load(4));
return {  };
})();
`
	const wantRest = `export default ($modules, $load) => {
$modules[4] = (() => {
const { a } = $modules[3];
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

func TestCommentsAreDroppedAndTextsKept(t *testing.T) {
	const texts = "const text = `a; // kept\n  // kept\n\n/* kept */\n`;\nf(\"a; // kept\");\nf('a, // kept');\nf(/[; // kept]/);\n"
	source := "// a ` in a comment\n\n/**\n * gone\n */\n  f(); // gone\n/** @type {T} */ (x).y = 1;\n" +
		texts + "  /** gone */\n"
	if got, want := withoutComments(source), "f();\n(x).y = 1;\n"+texts; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWrappedLinesAreJoined(t *testing.T) {
	for source, want := range map[string]string{
		"f(a,\n  b\n    && c\n    ? d\n    : e);\ng();\n": "f(a, b && c ? d : e);\ng();\n",

		"f(a, // it's kept,\n  b // this/too\n  && c);\n": "f(a, // it's kept,\nb // this/too\n&& c);\n",
		"f(`a,\n: b`);\n": "f(`a,\n: b`);\n",
	} {
		if got := withoutComments(source); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyNeedlessBreaksAreDropped(t *testing.T) {
	const kept = "a = 1\nb = `x;\n}`; // why;\n"
	got := withoutBreaks("if (a) {\nf([\nb\n]);\nreturn\n}\n" + kept + "g();\n")
	if want := "if (a) {f([b]);return}\n" + kept + "g();\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyNeedlessSpacesAreDropped(t *testing.T) {
	const kept = "f(\"a, \\\" = b\");\nf('a, b');\nf(/\", {2}/);\nf(`a, b\nc: d\n, e`);\nreturn a - -b;\n" +
		"f(`a, ${b}`);\nf(`${a ? `b, c` : d}, e`);\n"
	got := withoutSpaces(kept + "const a = (b, c) => b && c ? { d: \"e\" } : f;\n")
	if want := kept + "const a=(b,c)=>b&&c?{d:\"e\"}:f;\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCompactStylesKeepTheirMeaning(t *testing.T) {
	const sheet = "/* it's gone */\n.a :is(b, c) > d:hover { margin: calc(1px + 2px) 0; content: \"a, b; \"; } /* too */\n.e {\n}\n"
	if got, want := compactStyles(sheet), `.a :is(b,c)>d:hover{margin:calc(1px + 2px) 0;content:"a, b; "}.e{}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
