package io.skep.compose.commit;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SecretRedactorTest {
    private final SecretRedactor redactor = new SecretRedactor();

    @Test
    void hidesValuesAndThePiecesThatErrorsQuote() {
        redactor.add("\"pa$sword-1\"");
        redactor.add("first-line-of-a-private-key\nsecond-line");
        assertThat(redactor.redact("invalid port pa$sword-1; the variable sword is not set"))
                .isEqualTo("invalid port (hidden); the variable (hidden) is not set");
        assertThat(redactor.redact("<first-line-of-a-private-key\\nsecond-line>"))
                .isEqualTo("<(hidden)\\n(hidden)>");
    }

    @Test
    void keepsNamesCommentsAndShortValues() {
        redactor.addVariables("# service\r\nexport TOKEN='a b c'\r\nCOUNT=1\r\n");
        assertThat(redactor.redact("service 1/1: TOKEN is a b c")).isEqualTo("service 1/1: TOKEN is (hidden)");
    }
}
