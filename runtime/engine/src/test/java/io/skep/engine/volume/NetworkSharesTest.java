package io.skep.engine.volume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import org.junit.jupiter.api.Test;

final class NetworkSharesTest {
    private static String options(String type, String device, String options) throws IOException {
        return String.join(",", NetworkShares.options(type, device, options));
    }

    @Test
    void resolvesServerAddress() throws Exception {
        assertThat(options("nfs", ":/films", "addr=localhost,rw,nfsvers=4")).isEqualTo("addr=127.0.0.1,rw,nfsvers=4");
        assertThat(options("nfs", ":/films", "addr=10.0.0.9,ro")).isEqualTo("addr=10.0.0.9,ro");
        assertThat(options("nfs4", "localhost:/films", "rw")).isEqualTo("rw,addr=127.0.0.1");
        assertThat(options("nfs", "[fd00::9]:/films", "rw")).isEqualTo("rw,addr=fd00:0:0:0:0:0:0:9");
        assertThat(options("cifs", "//localhost/films", "username=bee,password=a=b"))
                .isEqualTo("username=bee,password=a=b,addr=127.0.0.1");
        assertThat(options("cifs", "//nas/films", "ip=localhost")).isEqualTo("ip=127.0.0.1");
    }

    @Test
    void reportsUnknownHost() {
        assertThatThrownBy(() -> options("nfs", ":/films", "addr=a..b"))
                .hasMessage("error resolving passed in network volume address: lookup a..b: no such host");
    }
}
