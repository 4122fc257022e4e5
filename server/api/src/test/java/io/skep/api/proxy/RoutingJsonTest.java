package io.skep.api.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteLogin;
import org.junit.jupiter.api.Test;

final class RoutingJsonTest {
    @Test
    void showsThatARouteHasALogin() {
        ProxyRoute.Builder route = ProxyRoute.newBuilder();
        route.getOptionsBuilder().setSticky(true).setLogin(RouteLogin.getDefaultInstance());
        assertThat(RoutingJson.options(route.getOptions())).containsExactly("login", "sticky");
    }
}
