<?php
// Debian's SimpleSAMLphp as an office's identity provider. Its keys and sessions are in the folder OFFICE_DIR.
$dir = getenv('OFFICE_DIR');
$config = [
    'baseurlpath' => getenv('OFFICE_URL') . '/',
    'certdir' => "$dir/",
    'tempdir' => "$dir/temp",
    'metadatadir' => __DIR__ . '/../metadata/',
    'secretsalt' => 'only for tests',
    'auth.adminpassword' => 'only for tests',
    'admin.checkforupdates' => false,
    'timezone' => 'UTC',
    'logging.handler' => 'errorlog',
    'enable.saml20-idp' => true,
    'module.enable' => ['exampleauth' => true],
    'session.phpsession.savepath' => $dir,
    'session.cookie.secure' => false,
    // The provider reads the bridge's metadata as the bridge publishes it.
    'metadata.sources' => array_merge(
        [['type' => 'flatfile']],
        file_exists("$dir/bridge.xml") ? [['type' => 'xml', 'file' => "$dir/bridge.xml"]] : [],
    ),
];
