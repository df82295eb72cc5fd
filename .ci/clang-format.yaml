# The format of the scripts for the browser. `make format` applies it.
Language: JavaScript
BasedOnStyle: Google
ColumnLimit: 120
IndentWidth: 2

# Calls nest deeply, so arguments are indented by one step instead of being aligned with their bracket.
ContinuationIndentWidth: 2
AlignAfterOpenBracket: DontAlign
AlignOperands: DontAlign
PenaltyIndentedWhitespace: 10
PenaltyBreakBeforeFirstCallParameter: 30
BreakBeforeBinaryOperators: NonAssignment
BreakBeforeTernaryOperators: true

AllowShortFunctionsOnASingleLine: Empty
AllowShortIfStatementsOnASingleLine: AllIfsAndElse
AllowShortLoopsOnASingleLine: true
AlignTrailingComments: false
SpacesBeforeTrailingComments: 1
Cpp11BracedListStyle: false
SpacesInContainerLiterals: false
JavaScriptWrapImports: true

# It changes only white space. The order of imports is the order in which modules run.
BreakStringLiterals: false
JavaScriptQuotes: Leave
SortIncludes: Never
