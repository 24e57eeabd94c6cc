import org.jetbrains.kotlin.gradle.dsl.JvmTarget

plugins {
    kotlin("jvm") version "2.3.20"
    `java-library`
}

group = "campanile"
version = "0.10.0"

repositories {
    mavenCentral()
}

java {
    sourceCompatibility = JavaVersion.VERSION_1_8
    targetCompatibility = JavaVersion.VERSION_1_8
}

kotlin {
    compilerOptions.jvmTarget.set(JvmTarget.JVM_1_8)
    sourceSets["main"].kotlin.srcDir("src/generated/kotlin")
    sourceSets["test"].kotlin.srcDir("src/example/kotlin")
}

dependencies {
    api("org.jetbrains.kotlinx:kotlinx-coroutines-core:1.8.0")
    api("com.google.code.gson:gson:2.10")
    // The app adds these: a current OkHttp, and JNA as an AAR on Android or as a JAR elsewhere.
    for (library in listOf("com.squareup.okhttp3:okhttp:3.13.1", "net.java.dev.jna:jna:5.13.0")) {
        compileOnly(library)
        testImplementation(library)
    }
    testImplementation("junit:junit:4.13.2")
}

tasks.test {
    systemProperty("jna.library.path", file("../phone/target/debug").path)
}
