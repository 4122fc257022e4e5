package io.skep.builder.copy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ChmodModeTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            640         | 777 | false | 640
            4755        | 600 | false | 4755
            u+x         | 644 | false | 744
            +x          | 644 | false | 755
            go-w        | 666 | false | 644
            a=r         | 755 | false | 444
            o=          | 777 | false | 770
            u=rw,g=r,o= | 777 | false | 640
            u+x-w       | 644 | false | 544
            a+X         | 644 | false | 644
            a+X         | 744 | false | 755
            a+X         | 644 | true  | 755
            u+s         | 755 | false | 4755
            g+s         | 755 | true  | 2755
            ug-s        | 6755 | false | 755
            +t          | 777 | true  | 1777
            """)
    void appliesLikeChmod(String mode, String before, boolean directory, String after) {
        assertThat(Integer.toOctalString(new ChmodMode(mode).apply(Integer.parseInt(before, 8), directory)))
                .isEqualTo(after);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "888", "rwx", "u", "u+q", "z+x", "u+x,", "-755"})
    void rejectsInvalidModes(String mode) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> new ChmodMode(mode))
                .withMessageStartingWith("invalid chmod parameter: '" + mode + "'");
    }
}
