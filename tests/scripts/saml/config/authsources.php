<?php
$config = [
    'office' => [
        'exampleauth:UserPass',
        'alice:correct horse' => [
            'uid' => ['alice'],
            'displayName' => ['Alice Müller'],
            'mail' => ['alice@bell.example'],
            'isMemberOf' => ['Sales'],
        ],
    ],
];
