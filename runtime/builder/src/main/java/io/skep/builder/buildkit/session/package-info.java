/**
 * BuildKit client sessions: file sync, SSH agent forwarding, secrets, and the client's content stores.
 *
 * <p>Start with {@link ClientSession} and {@link FileReceiver}.
 */
@NullMarked
package io.skep.builder.buildkit.session;

import org.jspecify.annotations.NullMarked;
