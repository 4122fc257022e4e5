/**
 * Names and settings of containers that the engine, the managers and the client all read.
 *
 * <p>Start with {@link ComposeNames} and {@link CredentialMask}.
 */
@NullMarked
package io.skep.common.container;

import org.jspecify.annotations.NullMarked;
