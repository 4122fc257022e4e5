/** The configuration of skepd: flags, daemon.json, environment and defaults, and their validation. */
@NullMarked
package io.skep.config;

import org.jspecify.annotations.NullMarked;
