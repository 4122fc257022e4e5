package io.skep.api.login;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LoginRateLimitTest {
    @ParameterizedTest
    @CsvSource({"192.0.2.1, ::ffff:192.0.2.1, 192.0.2.2", "2001:db8::1, 2001:db8::2, 2001:db8:0:1::1"})
    void limitsEachClientForAMinute(String client, String sameClient, String otherClient) {
        AtomicLong nanos = new AtomicLong();
        LoginRateLimit limit = new LoginRateLimit(nanos::get);
        for (int i = 0; i < LoginRateLimit.REQUESTS_MAX; i++) {
            assertThat(limit.tryAcquire(InetAddress.ofLiteral(client))).isTrue();
        }
        nanos.set(TimeUnit.SECONDS.toNanos(59));
        assertThat(limit.tryAcquire(InetAddress.ofLiteral(sameClient))).isFalse();
        assertThat(limit.tryAcquire(InetAddress.ofLiteral(otherClient))).isTrue();
        nanos.set(TimeUnit.SECONDS.toNanos(60));
        assertThat(limit.tryAcquire(InetAddress.ofLiteral(client))).isTrue();
    }
}
