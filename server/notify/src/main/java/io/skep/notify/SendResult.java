package io.skep.notify;

/**
 * The outcome of one attempt to deliver a message.
 *
 * @param delivered whether anyone got the message, so that it must not be sent again
 * @param error empty if everyone got it; contains no secret
 */
public record SendResult(boolean delivered, String error) {
    public static final SendResult SUCCESS = new SendResult(true, "");
}
