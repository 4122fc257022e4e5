package io.skep.builder.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the expansion of variables, quotes and escapes. */
final class ShellExpansionTest {
    private static final Map<String, String> VARIABLES =
            Map.of("a", "value", "e", "", "p", "/usr/lib/x.tar.gz", "s", "x y", "q", "\"");

    private static String word(String text) {
        return ShellExpansion.expandWord(text, '\\', VARIABLES::get);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '~', quoteCharacter = '\0', textBlock = """
            $a-$b- ~ value--
            ${a}x${b}y ~ valuexy
            ${b:-d}${e:-d}${e-x}${b-d} ~ ddd
            ${a:+d}${e:+d}${e+x}${b+d} ~ dx
            ${b:-$a ${a}} ~ value value
            ${p#*/} ~ usr/lib/x.tar.gz
            ${p##*/} ~ x.tar.gz
            ${p%.*} ~ /usr/lib/x.tar
            ${p%%.*} ~ /usr/lib/x
            ${p#nothing} ~ /usr/lib/x.tar.gz
            ${p/r/R} ~ /usR/lib/x.tar.gz
            ${p//r/R} ~ /usR/lib/x.taR.gz
            ${p//\\//-} ~ -usr-lib-x.tar.gz
            ${a/l?e/} ~ va
            '$a' ~ $a
            \\$a ~ $a
            "$a b" ~ value b
            "a\\"b\\c" ~ a"b\\c
            x\\ y ~ x y
            'a'"b"c ~ abc
            $ $. ~ $ $.
            $q ~ "
            """)
    void expandsVariables(String text, String wanted) {
        assertThat(word(text)).isEqualTo(wanted);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '~', quoteCharacter = '\0', textBlock = """
            ${a:1:2} ~ failed to process "${a:1:2}": unsupported modifier (:1) in substitution
            ${b:?gone} ~ failed to process "${b:?gone}": b: gone
            ${e?gone}${b?} ~ failed to process "${e?gone}${b?}": b: is not allowed to be unset
            ${a ~ failed to process "${a": syntax error: missing '}'
            ${} ~ failed to process "${}": syntax error: bad substitution
            "a ~ failed to process ""a": unexpected end of statement while looking for matching double-quote
            'a ~ failed to process "'a": unexpected end of statement while looking for matching single-quote
            """)
    void rejectsInvalidSyntax(String text, String message) {
        assertThatThrownBy(() -> word(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage(message);
    }

    @Test
    void splitsExpandedValuesAtWhitespace() {
        assertThat(ShellExpansion.expandWords("80 $s 'a b' $b", '\\', VARIABLES::get))
                .isEqualTo(List.of("80", "x", "y", "a b"));
    }

    @Test
    void keepsQuotesInHeredocs() {
        assertThat(ShellExpansion.expandHeredoc("\"$a\" '$a' \\$a \\n \\\\", '\\', VARIABLES::get))
                .isEqualTo("\"value\" 'value' $a \\n \\");
    }
}
