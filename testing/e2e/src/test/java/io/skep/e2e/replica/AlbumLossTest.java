package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import io.skep.e2e.replica.AlbumClient.Upload;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The campaign's check of the data notices each kind of loss. Of five photos, 2 to 4 may be lost, except in Redis. */
final class AlbumLossTest {
    @Test
    void acceptsACopyFromTheMiddleOfAnUpload() throws IOException {
        check("1,2,5", "1,5", "1,2,3,4,5");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            1,5     | 1,5   | 1,5       | no loss was predicted
            5       | 5     | 1,2,3,4,5 | the stated time
            1       | 1     | 1,2,3,4,5 | the power was cut
            1,3,5   | 1,3,5 | 1,2,3,4,5 | in between
            1,5     | 1,2,5 | 1,2,3,4,5 | db has photos that uploads lacks
            1,2,3,5 | 1,5   | 1,2,3,4,5 | different times
            """)
    void rejects(String uploads, String rows, String queue, String message) {
        assertThatThrownBy(() -> check(uploads, rows, queue)).hasMessageContaining(message);
    }

    private static void check(String uploads, String rows, String queue) throws IOException {
        List<Upload> acknowledged = LongStream.rangeClosed(1, 5)
                .mapToObj(number ->
                        new Upload(number, Instant.ofEpochSecond(10 * number), Instant.ofEpochSecond(10 * number + 1)))
                .toList();
        String contents = "{\"uploads\": [%s], \"db\": [%s], \"queue\": [%s]}".formatted(uploads, rows, queue);
        new AlbumLoss(acknowledged, JsonView.read(contents.getBytes(StandardCharsets.UTF_8)))
                .requireWithin(List.of("uploads", "db"), Instant.ofEpochSecond(15), Instant.ofEpochSecond(45));
    }
}
