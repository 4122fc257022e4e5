package io.skep.common.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ComposeNamesTest {
    @Test
    void keepsTheUnderscoresOfStackAndService() {
        JsonView spec = new JsonView(
                Map.of("Name", "my_shop_web_app", "Labels", Map.of("com.docker.stack.namespace", "my_shop")));
        assertThat(ComposeNames.container(spec, 2)).isEqualTo("my_shop-web_app-2");
        assertThat(ComposeNames.logPrefix(spec, 0)).isEqualTo("web_app-1");
        assertThat(ComposeNames.inDns("my_shop_web_app.2.x7", "my_shop_web_app", List.of("www", "web_app")))
                .containsExactly("my_shop-web_app-2", "my_shop_web_app_2");
    }

    @Test
    void derivesNoNameOutsideAStack() {
        assertThat(ComposeNames.inDns("shop_web.1.x7", "shop_web", List.of())).isEmpty();
        assertThat(ComposeNames.inDns("", "shop_web", List.of("web"))).isEmpty();
    }
}
