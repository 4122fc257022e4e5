package io.skep.engine.replica;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class DrbdStatusTest {
    private static final String TEXT = """
            version: 8.4.11 (api:1/proto:86-101)
            srcversion: 059B1B470318F053F5077D5

             1: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----
                ns:0 nr:0 dw:548 dr:61 al:13 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:140096

            11: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
                ns:0 nr:2840 dw:2840 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:9000
            \t[=======>............] sync'ed: 42.9% (9000/15000)K
            12: cs:StandAlone ro:Secondary/Unknown ds:Diskless/DUnknown   r-----
            """;

    @Test
    void eachDeviceHasItsOwnStateAndProgress() {
        assertThat(DrbdStatus.parse(TEXT, 1))
                .isEqualTo(new DrbdStatus(
                        "WFConnection", "Primary", "Unknown", "UpToDate", "DUnknown", true, 0, 140096L << 10));
        assertThat(DrbdStatus.parse(TEXT, 11))
                .isEqualTo(new DrbdStatus(
                        "SyncTarget", "Secondary", "Primary", "Inconsistent", "UpToDate", false, 42, 9000L << 10));
        assertThat(DrbdStatus.parse(TEXT, 12))
                .isEqualTo(new DrbdStatus("StandAlone", "Secondary", "Unknown", "Diskless", "DUnknown", false, 0, 0));
        assertThat(DrbdStatus.parse(TEXT, 2)).isNull();
    }
}
