package io.skep.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class SecretMaskerTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            join --token SWMTKN-1-abc-def oak         | join --token SWMTKN-[redacted] oak
            SWMKEY-1-a+b/c                            | SWMKEY-[redacted]
            AGE-SECRET-KEY-1QQ                        | AGE-SECRET-KEY-[redacted]
            rest:https://ann:p@ss@nas/repo            | rest:https://[redacted]@nas/repo
            POST /build?t=a&buildargs=%7B 200         | POST /build?[redacted] 200
            Authorization: Bearer abc.def.ghi         | Authorization: Bearer [redacted]
            mount -o user=ann,password=x1 failed      | mount -o user=ann,password=[redacted] failed
            msg="API_KEY=\\"a b\\" is wrong"          | msg="API_KEY=\\"[redacted]\\" is wrong"
            -----BEGIN EC PRIVATE KEY-----MH-----END  | -----BEGIN EC PRIVATE KEY-----[redacted]-----END
            login with tulip"42 failed                | login with [redacted] failed
            msg="login with tulip\\"42 failed"        | msg="login with [redacted] failed"
            pulled postgres@sha256:ab on node oak     | pulled postgres@sha256:ab on node oak
            """)
    void masksCredentialsOnly(String text, String expected) {
        SecretMasker masker =
                new SecretMasker(List.of("DB_PASSWORD=tulip\"42", "DB_USER=postgres", "USE_TOKEN=on", "SECRET"));

        assertThat(masker.mask(text)).isEqualTo(expected);
    }
}
