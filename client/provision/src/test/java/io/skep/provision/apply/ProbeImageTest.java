package io.skep.provision.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ProbeImageTest {
    @Test
    void removesAllItsTagsAndNoOthers() throws IOException {
        List<String> deleted = new ArrayList<>();
        ApiClient api =
                new ApiClient(
                        () -> {
                            throw new IOException("unexpected request");
                        },
                        new ApiClient.Limits(0, null, Duration.ZERO),
                        (_, status, _) -> new ApiStatusException(status, "")) {
                    @Override
                    public List<JsonView> list(String path) {
                        return new JsonView(List.of(
                                        Map.of(),
                                        Map.of("RepoTags", List.of("skep-cluster-probe:amd64", "skep-cluster-probe:1")),
                                        Map.of(
                                                "RepoTags",
                                                List.of("skep-cluster-probe:arm64", "skep-cluster-probe-mine:1"))))
                                .list();
                    }

                    @Override
                    public void deleteIfExists(String path) {
                        deleted.add(path);
                    }
                };

        ProbeImage.remove(api);

        assertThat(deleted)
                .containsExactly(
                        "/images/skep-cluster-probe:amd64?force=true",
                        "/images/skep-cluster-probe:1?force=true",
                        "/images/skep-cluster-probe:arm64?force=true");
    }
}
