/**
 * The configuration of skepd: flags, daemon.json, environment and defaults, and their validation.
 *
 * <p>Start with {@link ConfigKey} and {@link ConfigurationResolver}.
 */
@NullMarked
package io.skep.config;

import org.jspecify.annotations.NullMarked;
